// The lab as the page's parts use it: do something, see what comes of it, say how it went.

import { explain, Problem, requestJson } from "/assets/fetch.js";
import { whileDisabled, write } from "/assets/dom.js";
import { sentence } from "./words.js";

export const API = "/api/raft";
export const ACTIONS = `${API}/actions`;
const LOOK_EVERY_MS = 25;
const ACT_TIMEOUT_MS = 20_000;
/** How long "Try again in 3 s" stays after these seconds have passed. */
const READING_MS = 10_000;

/**
 * Does one of the lab's actions.
 * @param {Record<string, unknown>} body
 * @returns {Promise<any>} what the lab says: at least `text`
 * @throws {import("/assets/fetch.js").Problem} when it refuses
 */
export async function act(body) {
  const { data } = await requestJson(ACTIONS, { method: "POST", body, timeout_ms: ACT_TIMEOUT_MS });
  return data;
}

/**
 * Waits until something holds.
 * @param {() => boolean} holds
 * @param {number} within_ms
 * @returns {Promise<boolean>} whether it came to hold in time
 */
export async function until(holds, within_ms) {
  const end = performance.now() + within_ms;
  while (!holds()) {
    if (performance.now() > end) return false;
    await new Promise((resolve) => setTimeout(resolve, LOOK_EVERY_MS));
  }
  return true;
}

/**
 * Tells a failure in one sentence and brings it into view. A refusal that depends on the moment goes away.
 * @param {HTMLElement} place
 * @param {unknown} error
 */
export function tellFailure(place, error) {
  const text = failureWords(error);
  write(place, text);
  place.scrollIntoView({ block: "nearest" });
  if (!(error instanceof Problem) || ![409, 429, 503].includes(error.status)) return;
  setTimeout(() => place.textContent === text && write(place, ""), (error.retryAfter_ms ?? 0) + READING_MS);
}

/** @param {unknown} error */
function failureWords(error) {
  const { headline, detail, next } = explain(error);
  const status = error instanceof Problem ? error.status : 0;
  const said = detail.replace(/^N(?=\d)/, "n");
  if (status === 429) return `${said} ${next}`;
  // A cluster without a leader answers 503 although the lab runs, and these refusals have no field to correct.
  if (status === 503) return /\b(try again|wait)\b/i.test(said) ? said : `${said} Try again.`;
  return status === 409 || status === 422 ? said : `${headline}. ${said} ${next}`;
}

/**
 * Runs what a button stands for: the button rests meanwhile, and the outcome is told, be it good or bad.
 * @param {HTMLButtonElement} button
 * @param {HTMLElement} place
 * @param {string} meanwhile
 * @param {() => Promise<string>} work
 */
export async function whileBusy(button, place, meanwhile, work) {
  write(place, meanwhile);
  await whileDisabled(button, async () => write(place, sentence(await work()))).catch((error) => tellFailure(place, error));
}
