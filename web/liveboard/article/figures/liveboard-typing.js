// The figure of two people who type in one note.

import { html, one, write } from "/assets/dom.js";
import { fromPlugin } from "/assets/from-plugin.js";
import { typeExample, typingFigure } from "./liveboard-typing-run.js";

/** @param {import("/writing/figures/figure.js").Figure} figure */
export default async function (figure) {
  const newNote = await typingFigure(fromPlugin);
  const fields = [...figure.root.querySelectorAll("input")];
  let note = typeExample(newNote());

  function draw() {
    const { texts, merged, lastWriterWins } = note.run();
    fields.forEach((field, who) => {
      if (field.value !== texts[who]) field.value = texts[who] ?? "";
    });
    const runs = merged.map(({ text, by }) => html(by === "deleted" ? "del" : "span", { "data-by": by }, text));
    one("[data-merged]", HTMLElement, figure.root).replaceChildren(...runs);
    write(one("[data-last]", HTMLElement, figure.root), lastWriterWins);
    figure.showLive();
  }

  fields.forEach((field, who) => {
    field.addEventListener("input", () => {
      note.type(who, field.value, field.selectionEnd ?? field.value.length);
      draw();
    });
  });
  one("button", HTMLButtonElement, figure.root).addEventListener("click", () => {
    note = newNote();
    draw();
  });
}
