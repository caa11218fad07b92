// Requests on their way through the gateway to two providers, of which the first dies: each dot is a request of the proof.

import { html } from "/assets/dom.js";
import { fromPlugin, stylesFromPlugin } from "/assets/from-plugin.js";
import { Stream } from "/assets/stream.js";

const [PRIMARY, BACKUP] = ["proof-primary", "proof-backup"];

/** @type {(place: HTMLElement, tell: import("/assets/stage.js").Tell) => Promise<import("/assets/stage.js").Play>} */
export async function set(place, tell) {
  const [{ LanePicture }, { stepsOf }] = await Promise.all(["/gateway/traffic/lane-picture.js", "/gateway/status.js"].map(fromPlugin));
  await stylesFromPlugin("/gateway/card/picture.css");
  const picture = new LanePicture();
  const rows = [
    { id: `${PRIMARY}/echo`, element: html("li", {}, "Provider 1") },
    { id: `${BACKUP}/echo`, element: html("li", {}, "Provider 2") },
  ];
  place.replaceChildren(picture, html("ul", { class: "providers" }, ...rows.map(({ element }) => element)));
  place.classList.add("lanes");
  picture.rows = rows;
  /** @type {Stream | null} */
  let stream = null;

  /** @param {import("/assets/sse.js").ServerEvent} event */
  function heard({ type, data }) {
    if (type !== "steps") return;
    /** @type {{id: string, target?: string}[]} */
    const steps = stepsOf(JSON.parse(data)).filter((/** @type {{id: string}} */ { id }) => id.startsWith("proof-"));
    picture.hear(steps);
    const isDown = steps.some(({ target = "" }) => target.startsWith(BACKUP));
    rows[0]?.element.toggleAttribute("data-down", isDown);
    if (isDown) tell(1);
  }

  return {
    begin: () =>
      new Promise((resolve) => {
        picture.clear();
        stream = new Stream("/api/gateway/demo/events", { onEvent: heard, onState: ({ name }) => name !== "connecting" && resolve() });
      }),
    stop: () => stream?.close(),
    show: () => {
      stream?.close();
      rows[0]?.element.removeAttribute("data-down");
      tell(2);
    },
  };
}
