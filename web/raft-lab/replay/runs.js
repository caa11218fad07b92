// Runs of the simulation and lessons: the host makes a recording of them, and the page's player shows it.

import { requestJson } from "/assets/fetch.js";
import { API } from "../lab.js";

const TIMEOUT_MS = 60_000;

/** @param {{link: string} | {lesson: string}} run @returns {Promise<{id: string, url: string}>} its recording */
export async function record(run) {
  return (await requestJson(`${API}/runs`, { method: "POST", body: run, timeout_ms: TIMEOUT_MS })).data;
}

/**
 * Shows a run or a lesson in place of the live lab.
 * @param {{link: string} | {lesson: string}} run
 * @param {boolean} [isPlaying] whether a run starts by itself
 * @throws {import("/assets/fetch.js").Problem} when there is none
 */
export async function watchRun(run, isPlaying = false) {
  const data = await record(run);
  location.assign("lesson" in run ? `${data.url}&lesson=${run.lesson}` : `${data.url}${isPlaying ? "&play" : ""}`);
  return "Loading …";
}
