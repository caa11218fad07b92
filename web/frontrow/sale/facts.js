// The performance's name, times and place at the top of the page. The organiser may change them while a buyer chooses.

import { one } from "/assets/dom.js";
import { connectionFailed, problemFrom, reach } from "/assets/fetch.js";

const TIMEOUT_MS = 10_000;

/** Differs as soon as one of the facts does, and is the same in every language. */
export function shownFacts() {
  return one("#facts", HTMLElement).dataset.facts ?? "";
}

/** The facts in one line. */
export function factsInWords() {
  const parts = [...document.querySelectorAll("#facts [data-fact]")];
  return parts.map((part) => part.textContent).join(" · ");
}

/**
 * Shows the current facts.
 * @throws {import("/assets/fetch.js").Problem} when the host does not give the page
 */
export async function refreshFacts() {
  const options = { headers: { accept: "text/html" }, signal: AbortSignal.timeout(TIMEOUT_MS) };
  const response = await reach(location.pathname + location.search, { ...options, cache: "no-store" });
  const text = await response.text().catch(connectionFailed);
  if (!response.ok) throw problemFrom(response, text);
  const current = one("#facts", HTMLElement, new DOMParser().parseFromString(text, "text/html"));
  if (current.dataset.facts !== shownFacts()) one("#facts", HTMLElement).replaceWith(current);
}
