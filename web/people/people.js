// The page of people: asks before a removal, and shows its result. The host renders the list.

import { askForToken } from "/assets/admin-token.js";
import { ProblemNote } from "/assets/components/problem-note.js";
import { confirmed } from "/assets/confirm.js";
import { html, one, whileDisabled } from "/assets/dom.js";
import { connectionFailed, Problem, problemFrom, reach, requestJson } from "/assets/fetch.js";

const TIMEOUT_MS = 90_000;

/**
 * @typedef {{plugin: string, text: string}} Note
 * @typedef {{person: {name: string}, notes: Note[], not_done: Note[], reminder: string}} Removal
 */

const problem = one("problem-note", ProblemNote);
const result = one("#result", HTMLElement);

/** Does something, and shows what went wrong with it. @param {() => Promise<void>} act */
async function attempt(act) {
  problem.show(null);
  try {
    await act();
  } catch (error) {
    problem.show(error);
    problem.scrollIntoView({ block: "nearest" });
  }
}

/** Fetches the list again. */
async function refresh() {
  const response = await reach(`/-/people${location.search}`, { headers: { accept: "text/html" } });
  const text = await response.text().catch(connectionFailed);
  if (!response.ok) throw problemFrom(response, text);
  const page = new DOMParser().parseFromString(text, "text/html");
  one("#content", HTMLElement).replaceWith(one("#content", HTMLElement, page));
  enableButtons();
}

async function enterToken() {
  if (await askForToken()) location.reload();
}

/**
 * Asks whether to remove a person.
 * @param {string} id
 * @param {string} name
 * @returns {Promise<string | null>} the successor's id, an empty text for none, or null after Cancel
 */
async function askForSuccessor(id, name) {
  const more = document.importNode(one("#successor-choice", HTMLTemplateElement).content, true);
  const choice = one("select", HTMLSelectElement, more);
  // The page shows only a part of the list.
  const { people } = (await requestJson("/-/people.json")).data;
  const offered = new Set([...choice.options].map((option) => option.value));
  for (const person of people) {
    if (!offered.has(person.id)) choice.append(new Option(`${person.name} (${person.id})`, person.id));
  }
  one("[data-id]", HTMLElement, more).textContent = id;
  for (const option of choice.options) {
    // Without a successor, the host takes the signed-in administrator.
    const you = option.dataset.you;
    option.disabled = option.value === id || (Boolean(you) && you !== id);
    option.hidden = option.disabled;
  }
  choice.selectedIndex = [...choice.options].findIndex((option) => !option.disabled);
  const words =
    "This ends the person's sessions, and revokes their keys and the owner links of their boards. You cannot undo it.";
  // The isolate keeps a name in another direction of writing from moving the question mark.
  const isSure = await confirmed(`Remove \u2068${name}\u2069?`, words, "Remove person", { more: [more] });
  return isSure ? choice.value : null;
}

/**
 * @param {string} id
 * @param {string} successor
 * @returns {Promise<Removal>} also of a removal that is not complete
 */
async function requestRemoval(id, successor) {
  const body = { id, successor: successor || null };
  try {
    return (await requestJson("/-/people/remove", { method: "POST", body, timeout_ms: TIMEOUT_MS })).data;
  } catch (error) {
    if (error instanceof Problem && "not_done" in error.body) return /** @type {Removal} */ (error.body);
    throw error;
  }
}

/** @param {Note[]} notes */
function listOf(notes) {
  const items = notes.map(({ plugin, text }) => html("li", {}, html("span", { class: "soft" }, `${plugin}: `), text));
  return html("ul", {}, ...items);
}

/** @param {Removal} removal */
function showResult({ person, notes, not_done, reminder }) {
  const isComplete = not_done.length === 0;
  const name = html("bdi", {}, person.name);
  result.replaceChildren(html("h2", {}, "Removed ", name, isComplete ? "" : " in part"));
  if (!isComplete) {
    const advice = html("p", {}, "These parts are not complete. Remove the person again to finish.");
    result.append(advice, listOf(not_done), html("p", {}, "These parts are done."));
  }
  result.append(listOf(notes), html("p", {}, html("b", {}, reminder)));
  result.classList.toggle("people-fault", !isComplete);
  result.hidden = false;
  result.focus();
}

/** @param {HTMLButtonElement} button */
async function remove(button) {
  const { remove: id = "", name = "" } = button.dataset;
  const successor = await askForSuccessor(id, name);
  if (successor === null) return;
  result.hidden = true;
  showResult(await requestRemoval(id, successor));
  await refresh();
}

function enableButtons() {
  for (const button of one("#content", HTMLElement).querySelectorAll("button")) {
    if (!button.disabled) continue;
    const act = "token" in button.dataset ? enterToken : () => remove(button);
    button.addEventListener("click", () => void whileDisabled(button, () => attempt(act)));
    button.disabled = false;
  }
}

enableButtons();
