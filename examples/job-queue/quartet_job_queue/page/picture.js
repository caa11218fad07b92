// The card's picture: one box per job, which shows what the proof has counted.

import { html } from "/assets/dom.js";
import { stylesFromPlugin } from "/assets/from-plugin.js";

const STEP_MS = 700;

/**
 * @param {HTMLElement} place
 * @param {(step: number) => void} tell lights the card's steps up to this one
 */
export async function set(place, tell) {
  await stylesFromPlugin("/job-queue/picture.css");
  const pause = () => new Promise((resolve) => setTimeout(resolve, STEP_MS));
  return {
    /** @param {{faults: (string | null)[], results: number[]}} proof */
    async show({ faults, results }) {
      const boxes = faults.map((fault) => html("i", { "data-fault": fault ?? false }));
      const label = `${boxes.length} jobs. A dashed box is a job whose first worker failed.`;
      place.replaceChildren(html("div", { class: "job-boxes", role: "img", "aria-label": label }, ...boxes));
      /** @param {boolean} hadFault */
      const fill = (hadFault) => {
        for (const [at, box] of boxes.entries()) {
          if (Boolean(faults[at]) === hadFault) box.dataset.results = String(results[at]);
        }
      };
      fill(false);
      await pause();
      tell(1);
      fill(true);
      await pause();
      tell(2);
    },
  };
}
