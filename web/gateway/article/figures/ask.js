// The cache, seen by a client: one question, asked twice; then by two at once.

import { html, one } from "/assets/dom.js";
import { requestJson } from "/assets/fetch.js";
import { span } from "/assets/format.js";
import { offer } from "/writing/figures/demo-button.js";

const URL_PATH = "/api/gateway/demo/chat/completions";
const TIMEOUT_MS = 60_000;

/**
 * @param {HTMLElement} section
 * @param {(words: string) => void} say
 */
export default async function ask(section, say) {
  const button = one("button", HTMLButtonElement, section);
  const rows = one("tbody", HTMLTableSectionElement, section);
  offer(button, say, async () => {
    rows.replaceChildren();
    say("Asking …");
    const alone = `What does a gateway keep? (${mark()})`;
    rows.append(row("first", await answerTo(alone)), row("again", await answerTo(alone)));
    const together = `And when two ask at once? (${mark()})`;
    const both = await Promise.all([answerTo(together), answerTo(together)]);
    rows.append(...both.map((answer) => row("at once", answer)));
    say("");
  });
}

/** Makes a question new. `crypto.randomUUID` is missing on a site without HTTPS. */
function mark() {
  return Math.random().toString(36).slice(2);
}

/** @param {string} content */
async function answerTo(content) {
  const body = { model: "demo", temperature: 0, messages: [{ role: "user", content }] };
  const began_ms = performance.now();
  const { headers } = await requestJson(URL_PATH, { method: "POST", body, timeout_ms: TIMEOUT_MS });
  return { took_ms: performance.now() - began_ms, headers };
}

/**
 * @param {string} asked
 * @param {{took_ms: number, headers: Headers}} answer
 */
function row(asked, { took_ms, headers }) {
  const said = (/** @type {string} */ name) => headers.get(`x-quartet-${name}`) ?? "–";
  return html(
    "tr",
    {},
    html("th", { scope: "row" }, asked),
    html("td", {}, html("code", {}, said("cache"))),
    html("td", {}, said("provider")),
    html("td", { class: "number" }, span(took_ms)),
  );
}
