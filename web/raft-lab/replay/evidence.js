// The evidence: the caller's run as a file that replays bit for bit, and the recordings that were kept.

import { html, one, whileDisabled } from "/assets/dom.js";
import { problemFrom, reach, requestJson } from "/assets/fetch.js";
import { ago, count } from "/assets/format.js";
import { API, tellFailure } from "../lab.js";
import { recordOwnRun } from "./runs.js";

const RECORDINGS_SHOWN = 5;

export function offerExport() {
  const button = one("#export", HTMLButtonElement);
  button.addEventListener("click", () => whileDisabled(button, exportIt));
  const file = one("#open-recording", HTMLInputElement);
  file.addEventListener("change", () => void openFile(file));
  void showRecordings();
}

/**
 * @param {HTMLInputElement} input
 */
async function openFile(input) {
  const [file] = input.files ?? [];
  if (file === undefined) return;
  // A browser reports no change if the same file is chosen again, also after Back.
  input.value = "";
  one("#exported", HTMLElement).textContent = "Replaying the file …";
  try {
    const headers = { "content-type": "application/octet-stream" };
    const answer = await reach("/api/raft/replays?keep=1", { method: "POST", headers, body: file });
    const text = await answer.text();
    if (!answer.ok) throw problemFrom(answer, text);
    location.assign(JSON.parse(text).url);
  } catch (error) {
    tellFailure(one("#exported", HTMLElement), error);
  }
}

async function exportIt() {
  const place = one("#exported", HTMLElement);
  place.textContent = "Saving and replaying the recording …";
  try {
    const data = await recordOwnRun();
    const replayed = data.verified ? "The replay came to the same hash, live = replay:" : `The replay came to another hash, ${data.replayed_hash}, than`;
    place.replaceChildren(
      html("a", { href: data.url, class: "button" }, "Watch it"),
      html("a", { href: data.file_url, download: true, class: "button" }, "Download the recording"),
      html("span", {}, `The last ${count(Math.round(data.seconds))} s: ${count(data.steps)} steps, ${count(data.bytes)} bytes. ${replayed} `, html("code", {}, data.hash), "."),
    );
    void showRecordings();
  } catch (error) {
    tellFailure(place, error);
  }
}

async function showRecordings() {
  try {
    const { data } = await requestJson(`${API}/recordings`);
    const now = new Date();
    one("#recordings", HTMLElement).replaceChildren(
      ...data.slice(0, RECORDINGS_SHOWN).map((/** @type {any} */ { id, url, bytes, age_s }) =>
        html("li", {}, html("a", { href: url }, html("code", {}, id)), ` ${count(bytes)} bytes, ${ago(new Date(now.getTime() - age_s * 1000), now)}`),
      ),
    );
  } catch {
    // A list of what was kept is no more than a convenience.
  }
}
