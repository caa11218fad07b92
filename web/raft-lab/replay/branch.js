// Acting otherwise: from any step of a recording on, the same nodes with another fault. What comes of it is a recording too.

import { one, write } from "/assets/dom.js";
import { requestJson } from "/assets/fetch.js";
import { API, whileBusy } from "../lab.js";
import { showRunLink } from "./runs.js";

/** @typedef {import("./replay.js").Replay} Replay */

const LASTS_MS = 3000;
const TIMEOUT_MS = 60_000;
/** What is done to all of the lab. */
const WHOLE = new Set(["heal"]);

/**
 * @param {Replay} replay
 * @param {readonly number[]} ids of its nodes
 * @param {() => void} onChange another recording is shown
 */
export function offerBranch(replay, ids, onChange) {
  one("#branch-node", HTMLSelectElement).append(...ids.map((id) => new Option(`n${id}`, String(id))));
  const form = one("#branch", HTMLFormElement);
  const back = one("#branch-back", HTMLAnchorElement);
  let shown = recordingInAddress();
  // Back and Forward move between a recording and its branch without loading a page.
  addEventListener("popstate", () => {
    if (recordingInAddress() !== shown) location.reload();
  });
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    const { id, step } = replay.place;
    const origin = replay.link;
    void whileBusy(one("#branch button", HTMLButtonElement), one("#branch-said", HTMLElement), "Simulating the branch …", async () => {
      const field = new FormData(form);
      const [action, node] = [String(field.get("action")), String(field.get("node"))];
      const fault = { after_ms: 0, action, ...(WHOLE.has(action) ? {} : { node: node === "leader" ? node : Number(node) }) };
      const { data } = await requestJson(`${API}/recordings/${encodeURIComponent(id)}/branch`, { method: "POST", body: { step, actions: [fault], ms: LASTS_MS, to_outcome: true }, timeout_ms: TIMEOUT_MS });
      one(".lab", HTMLElement).classList.remove("is-lesson");
      write(one("h1[data-replay-only]", HTMLElement), "A branch");
      showRunLink(null);
      replay.show(data, data.id);
      history.replaceState(null, "", origin);
      history.pushState(null, "", data.url);
      shown = recordingInAddress();
      back.href = origin;
      back.hidden = false;
      onChange();
      if (data.first_step > 0) await replay.goTo(data.first_step);
      return `The branch starts at step ${step}. At the end: ${replay.outcome} Press Play, or share this page’s address`;
    });
  });
}

/** @returns {string | null} the id of the recording that the page's address names */
function recordingInAddress() {
  return new URLSearchParams(location.search).get("recording");
}
