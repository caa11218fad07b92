// Runs of the simulation and lessons: the host makes a recording of them, and the page's player shows it.

import { one, write } from "/assets/dom.js";
import { requestJson } from "/assets/fetch.js";
import { API } from "../lab.js";

const TIMEOUT_MS = 60_000;

/** @param {{link: string} | {lesson: string}} run @returns {Promise<{id: string, url: string}>} its recording */
export async function record(run) {
  return (await requestJson(`${API}/runs`, { method: "POST", body: run, timeout_ms: TIMEOUT_MS })).data;
}

/** The live lab since before this caller's first action. @returns {Promise<any>} its recording */
export async function recordOwnRun() {
  return (await requestJson(`${API}/recordings`, { method: "POST", body: {}, timeout_ms: TIMEOUT_MS })).data;
}

/** @param {string | null} link of the run that is shown. It comes from the address, so it is checked. */
export function showRunLink(link) {
  const isLink = link !== null && /^[\w.-]+$/.test(link);
  one("#run-again", HTMLElement).hidden = !isLink;
  if (isLink) write(one("#run-again code", HTMLElement), `quartet raft sim --link ${link}`);
}

/**
 * Shows a run or a lesson in place of the live lab.
 * @param {{link: string} | {lesson: string}} run
 * @param {boolean} [isPlaying] whether a run starts by itself
 * @throws {import("/assets/fetch.js").Problem} when there is none
 */
export async function watchRun(run, isPlaying = false) {
  const data = await record(run);
  location.assign("lesson" in run ? `${data.url}&lesson=${run.lesson}` : `${data.url}&run=${encodeURIComponent(run.link)}${isPlaying ? "&play" : ""}`);
  return "Loading …";
}
