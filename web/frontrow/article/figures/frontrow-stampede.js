// The picture of /frontrow: a recorded stampede, until the reader starts one with or without Redis.

import { one, setDisabled, write } from "/assets/dom.js";
import { requestJson } from "/assets/fetch.js";
import { fromPlugin, stylesFromPlugin } from "/assets/from-plugin.js";

/** @param {import("/writing/figures/figure.js").Figure} figure */
export default async function (figure) {
  const [{ StampedePicture, layerWords }, recorded, { data }] = await Promise.all([
    fromPlugin("/frontrow/stampede-picture.js"),
    figure.recording(),
    requestJson("/api/frontrow/faults"),
    stylesFromPlugin("/frontrow/picture.css"),
  ]);
  // A host without a Redis program has none to kill.
  const fault = data.faults.some((/** @type {{name: string}} */ { name }) => name === "redis-dead")
    ? "redis-dead"
    : "redis-cut";
  const buttons = figure.root.querySelectorAll("button");
  const picture = new StampedePicture();
  one(".stampede", HTMLElement, figure.root).replaceChildren(picture);
  picture.show(recorded, { play: false });
  for (const button of buttons) {
    button.addEventListener("click", async () => {
      for (const each of buttons) setDisabled(each, true);
      const run = await figure.run("/api/frontrow/stampede", { fault: button.value === "without" ? fault : null });
      for (const each of buttons) setDisabled(each, false);
      if (run === null) return;
      picture.show(run, { play: true });
      write(one(".narration", HTMLElement, figure.root), layerWords(run));
    });
  }
}
