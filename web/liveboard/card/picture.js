// Two screens: the same messages reach each in another order, some twice, until both show one picture.

import { stylesFromPlugin } from "/assets/from-plugin.js";
import { Replicas } from "./replicas.js";

/** @type {(place: HTMLElement, tell: import("/assets/stage.js").Tell) => Promise<import("/assets/stage.js").Play>} */
export async function set(place, tell) {
  await stylesFromPlugin("/liveboard/card/picture.css");
  place.classList.add("replicas");
  const replicas = await Replicas.in(place);
  let played = Promise.resolve({ operations: 0, isSame: false });
  return {
    begin: () => {
      played = replicas.play((share) => share > 0.5 && tell(1));
    },
    show: () => void played.then(({ isSame }) => isSame && tell(2)),
  };
}
