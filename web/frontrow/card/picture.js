// The stampede: every dot is a buyer, replayed from the recorded timeline.

import { fromPlugin, stylesFromPlugin } from "/assets/from-plugin.js";

const BUYERS = 1000;

/** @type {(place: HTMLElement, tell: import("/assets/stage.js").Tell) => Promise<import("/assets/stage.js").Play>} */
export async function set(place, tell) {
  await Promise.all(["/frontrow/picture.css", "/frontrow/card/picture.css"].map(stylesFromPlugin));
  const { StampedePicture } = await fromPlugin("/frontrow/stampede-picture.js");
  const picture = new StampedePicture();
  picture.addEventListener("moment", (/** @type {CustomEvent} */ { detail }) => {
    if (detail.booked + detail.rejected > 0) tell(1);
    if (detail.booked > 0 && detail.waiting + detail.holding === 0) tell(2);
  });
  place.replaceChildren(picture);
  return {
    begin: () => picture.gather(BUYERS, 1),
    show: (run) => picture.show(run, { play: true }),
  };
}
