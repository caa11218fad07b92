// The rules of Raft: what a node does without each, who had that bug, and a search for a run in which it breaks a promise.

import { html, one, write } from "/assets/dom.js";
import { Problem, requestJson } from "/assets/fetch.js";
import { counted, span } from "/assets/format.js";
import { newSeed } from "/assets/random.js";
import { API, tellFailure, until, whileBusy } from "../lab.js";
import { watchRun } from "../replay/runs.js";
import { sentence } from "../words.js";

const BOUT_TIMEOUT_MS = 30_000;
/** A search gives up after so many seeds. */
const SEEDS_MAX = 1000;

/**
 * Fills the table.
 * @param {(error: unknown) => void} showProblem
 */
export async function showRules(showProblem) {
  try {
    const { data } = await requestJson(`${API}/rules`);
    one("#rules", HTMLTableSectionElement).replaceChildren(...data.map(row));
  } catch (error) {
    showProblem(error);
  }
}

/**
 * Makes a button start and stop the search for a run that fails without a rule.
 * @param {string} name of the rule
 * @param {HTMLButtonElement} button its first span is the label
 * @param {HTMLElement} said
 * @param {(progress: {tried: number, found: boolean}) => void} [onRun] is called when the host has searched
 */
export function offerSearch(name, button, said, onRun = () => {}) {
  const wish = one("span", HTMLElement, button);
  let [isWanted, isSearching] = [false, false];
  button.addEventListener("click", async () => {
    isWanted = !isWanted;
    write(wish, isWanted ? "Stop" : "Leave it out");
    // A search that was stopped and still waits for its answer goes on, so that there are never two.
    if (isSearching) return;
    isSearching = true;
    await search(name, said, () => isWanted, onRun);
    [isWanted, isSearching] = [false, false];
    write(wish, "Leave it out");
  });
}

/** @param {{name: string, without: string, source: string, bug: string, url: string | null}} rule */
function row({ name, without, source, bug, url }) {
  const said = html("p", { class: "small said", role: "status" });
  const button = html("button", { type: "button", class: "button button-fault button-small" }, html("span", {}, "Leave it out"), html("span", { class: "visually-hidden" }, name));
  offerSearch(name, button, said);
  return html(
    "tr",
    {},
    html("th", { scope: "row" }, name.replaceAll("-", " "), html("small", { class: "faint" }, source)),
    html("td", {}, without),
    html("td", {}, url === null ? bug : html("a", { href: url, rel: "external" }, bug)),
    html("td", {}, button, said),
  );
}

/**
 * Searches in bouts from a new seed on, for as long as it is wanted.
 * @param {string} name
 * @param {HTMLElement} said
 * @param {() => boolean} isWanted
 * @param {(progress: {tried: number, found: boolean}) => void} onRun
 */
async function search(name, said, isWanted, onRun) {
  const first = newSeed();
  let [tried, took_ms] = [0, 0];
  try {
    while (isWanted() && tried < SEEDS_MAX) {
      write(said, tried === 0 ? "Searching …" : `Nothing broke in ${counted(tried, "seed")} so far …`);
      const data = await bout(name, first + tried, said, isWanted);
      if (data === null) continue;
      tried = data.next - first;
      onRun({ tried, found: data.found });
      took_ms += data.ms;
      if (!data.found) continue;
      const watch = html("button", { type: "button", class: "button button-small" }, "Watch it");
      const watched = html("span");
      watch.addEventListener("click", () => void whileBusy(watch, watched, "Preparing it …", () => watchRun({ link: data.link })));
      said.replaceChildren(
        html("b", {}, `${data.violation} is broken`),
        ` at the ${ordinal(tried)} seed, after ${span(took_ms)}: ${sentence(data.detail)} Again: `,
        html("code", {}, `quartet raft sim --link ${data.link}`),
        " ",
        watch,
        watched,
      );
      return;
    }
    const advice = isWanted() ? " Press again to try other seeds." : "";
    write(said, tried === 0 ? "Stopped." : `${isWanted() ? "" : "Stopped. "}Nothing broke in ${counted(tried, "seed")}.${advice}`);
  } catch (error) {
    tellFailure(said, error);
  }
}

/**
 * One request of a search. When the visitor's share of time is used up, it waits as long as the host asks.
 * @param {string} name
 * @param {number} first seed
 * @param {HTMLElement} said
 * @param {() => boolean} isWanted
 * @returns {Promise<any>} null after a wait
 */
async function bout(name, first, said, isWanted) {
  try {
    return (await requestJson(`${API}/rules/${encodeURIComponent(name)}/search`, { method: "POST", body: { first }, timeout_ms: BOUT_TIMEOUT_MS })).data;
  } catch (error) {
    if (!(error instanceof Problem) || error.status !== 429 || error.retryAfter_ms === null) throw error;
    write(said, `The host shares its time between visitors. The search goes on after ${span(error.retryAfter_ms)} …`);
    await until(() => !isWanted(), error.retryAfter_ms);
    return null;
  }
}

/** @param {number} number */
function ordinal(number) {
  const rule = new Intl.PluralRules("en", { type: "ordinal" }).select(number);
  return `${number}${{ one: "st", two: "nd", few: "rd" }[/** @type {string} */ (rule)] ?? "th"}`;
}
