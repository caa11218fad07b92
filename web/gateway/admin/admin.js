// Pages for administrators. The host renders them, and this script replaces their content after a change.

import { askForToken } from "/assets/admin-token.js";
import { ProblemNote } from "/assets/components/problem-note.js";
import { html, one, whileDisabled } from "/assets/dom.js";
import { Drafts } from "/assets/drafts.js";
import { connectionFailed, Problem, problemFrom, reach } from "/assets/fetch.js";

const DOWNLOAD_KEPT_MS = 60_000;

export const drafts = new Drafts({
  item: "gateway:drafts",
  owner: "",
  acting: "#content form:not([method=get])",
  words: { kept: "Your entries below have not been sent yet.", unanswered: "", unkept: "", discard: "Discard entries" },
  onOvertaken: (field, base) => field.dispatchEvent(new CustomEvent("overtaken", { bubbles: true, detail: base })),
});

/**
 * Puts what a page shows now in the place of what is there.
 * @param {string} url
 * @param {{keepsUnfolded?: boolean}} [options] whether the sections that the user has opened stay open
 * @throws {Problem} when the host refuses it
 */
export async function show(url, { keepsUnfolded = false } = {}) {
  const response = await reach(url, { headers: { accept: "text/html" } });
  const text = await response.text().catch(connectionFailed);
  if (!response.ok) throw problemFrom(response, text);
  const page = new DOMParser().parseFromString(text, "text/html");
  const focused = document.activeElement;
  const content = one("#content", HTMLElement, page);
  drafts.keep("carried");
  if (keepsUnfolded) unfoldLikePage(content);
  one("#content", HTMLElement).replaceWith(content);
  begin();
  drafts.restore();
  if (focused === null || focused.isConnected || document.activeElement !== document.body) return;
  const twin = [...content.querySelectorAll(focused.localName)].find((each) => isSame(each, focused));
  content.tabIndex = -1;
  (twin instanceof HTMLElement ? twin : content).focus({ preventScroll: true });
  if (hasCaret(focused) && hasCaret(twin)) twin.setSelectionRange(focused.selectionStart, focused.selectionEnd);
}

/** Whether two elements are renderings of one. @param {Element} fresh @param {Element} old */
function isSame(fresh, old) {
  if (!old.matches("input, select, textarea")) return fresh.isEqualNode(old);
  const isInSameForm = fresh.closest("form")?.getAttribute("id") === old.closest("form")?.getAttribute("id");
  return isInSameForm && fresh.getAttribute("name") === old.getAttribute("name");
}

/** @param {Element | undefined} field @returns {field is HTMLInputElement | HTMLTextAreaElement} */
function hasCaret(field) {
  const isField = field instanceof HTMLInputElement || field instanceof HTMLTextAreaElement;
  return isField && field.selectionStart !== null;
}

/** Opens the sections that are open on the page. @param {HTMLElement} content */
function unfoldLikePage(content) {
  const open = [...document.querySelectorAll("#content details[open] > summary")].map((each) => each.textContent);
  for (const summary of content.querySelectorAll("details > summary")) {
    if (open.includes(summary.textContent)) summary.parentElement?.setAttribute("open", "");
  }
}

/** Shows the stored values of now. The user may already be at work on the page when they arrive. */
function refresh() {
  void attempt(() => show(location.href, { keepsUnfolded: true }));
}

/**
 * Does something, and tells what went wrong with it.
 * @param {() => Promise<void>} act
 * @param {ParentNode} [place] the part of the page whose note shows the problem
 */
export async function attempt(act, place = document) {
  for (const note of document.querySelectorAll("problem-note")) if (note instanceof ProblemNote) note.show(null);
  for (const field of document.querySelectorAll("[aria-invalid]")) field.removeAttribute("aria-invalid");
  try {
    await act();
  } catch (error) {
    const note = one("problem-note", ProblemNote, place instanceof Node && place.isConnected ? place : document);
    note.show(error);
    for (const { field } of error instanceof Problem ? error.errors : []) {
      place.querySelector(`[name="${CSS.escape(field.split("/")[0] ?? "")}"]`)?.setAttribute("aria-invalid", "true");
    }
    note.scrollIntoView({ block: "nearest" });
  }
}

/**
 * Like `attempt`, for the work of a button or of a form's button, which rests meanwhile.
 * @param {HTMLButtonElement | HTMLFormElement} control
 * @param {() => Promise<void>} act
 */
export function attemptOnce(control, act) {
  const isForm = control instanceof HTMLFormElement;
  const button = isForm ? one("button[type=submit]", HTMLButtonElement, control) : control;
  void whileDisabled(button, () => attempt(act, isForm ? control : document));
}

/** Says what an action has done. @param {string} words */
export function tell(words) {
  const saved = one("[data-saved]", HTMLElement);
  saved.textContent = words.trim();
  return saved;
}

/**
 * The names in a field that has one per line. A name may contain commas.
 * @param {string} text
 */
export const listOf = (text) => text.split("\n").map((each) => each.trim()).filter((each) => each !== "");

/** Makes what was put into the page work. */
function begin() {
  const enter = document.querySelector("[data-token]");
  enter?.addEventListener("click", () => void attempt(enterToken));
  for (const button of document.querySelectorAll("#content button[disabled]")) button.removeAttribute("disabled");
  document.dispatchEvent(new CustomEvent("content"));
}

async function enterToken() {
  if (await askForToken()) location.reload();
}

/**
 * Goes to another address of the same page without loading it anew.
 * @param {string} url
 */
export function follow(url) {
  history.pushState(null, "", url);
  void attempt(() => show(url));
}

/**
 * The address of a link. A link in a form asks for what the form's fields say now.
 * @param {HTMLAnchorElement} link
 */
function addressOf(link) {
  const address = new URL(link.href);
  for (const [name, value] of new FormData(link.closest("form") ?? undefined)) {
    if (value === "") address.searchParams.delete(name);
    else address.searchParams.set(name, String(value));
  }
  return address.href;
}

/**
 * Saves a file. A refusal is shown on this page.
 * @param {HTMLAnchorElement} link
 */
async function download(link) {
  const response = await reach(addressOf(link));
  if (!response.ok) throw problemFrom(response, await response.text().catch(connectionFailed));
  const href = URL.createObjectURL(await response.blob().catch(connectionFailed));
  const [, name = link.download] = /filename="(.+)"/.exec(response.headers.get("content-disposition") ?? "") ?? [];
  html("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), DOWNLOAD_KEPT_MS);
}

document.addEventListener("click", (event) => {
  const link = event.target instanceof Element ? event.target.closest("a[download]") : null;
  if (!(link instanceof HTMLAnchorElement)) return;
  event.preventDefault();
  void attempt(() => download(link));
});
addEventListener("popstate", () => void attempt(() => show(location.href)));
// After Back, the browser shows the page from one of its caches, with the stored values of that time.
addEventListener("pageshow", ({ persisted }) => {
  if (persisted) refresh();
});
addEventListener("DOMContentLoaded", () => {
  drafts.arrive();
  if (drafts.isReturn) refresh();
});
begin();
