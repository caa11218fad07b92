// The promises, checked after every step: each invariant, and whether clients saw one store.

import { html, one, write, writeIn } from "/assets/dom.js";
import { counted } from "/assets/format.js";

export class Checks {
  #list = one("#invariants", HTMLElement);

  /** @param {any} checks */
  show({ verdict, invariants, linearizable }) {
    const mark = one("#verdict", HTMLElement);
    if (mark.getAttribute("verdict") !== verdict) mark.setAttribute("verdict", verdict);
    while (this.#list.children.length > invariants.length) this.#list.lastElementChild?.remove();
    for (const [at, { name, statement, holds, checked, found }] of invariants.entries()) {
      const item = this.#list.children[at] ?? this.#list.appendChild(html("li", {}, html("b"), html("span"), html("small", { class: "faint" })));
      item.setAttribute("title", name);
      item.setAttribute("data-holds", holds ? "yes" : "no");
      writeIn(item, "b", holds ? "✓" : "✗");
      writeIn(item, "span", found ? `${statement}: ${found}` : statement);
      writeIn(item, "small", counted(checked, "check"));
    }
    // A recording holds what the nodes did, not what clients saw.
    if (linearizable !== undefined) this.#showLinearizable(linearizable);
  }

  /** @param {any} linearizable */
  #showLinearizable({ verdict, operations, open, found }) {
    const place = one("#linearizable", HTMLElement);
    place.dataset.verdict = verdict;
    const words = { ok: "one store, one operation at a time, explains all that clients saw", illegal: `no order of operations explains what clients saw: ${found}`, unknown: "not decided" }[/** @type {string} */ (verdict)];
    write(place, `Linearizable: ${words ?? verdict}. ${counted(operations, "operation")} judged, ${open} under way.`);
  }
}
