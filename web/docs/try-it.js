// A form that sends one operation of the API and shows what came back.

import { adminHeaders, askForToken, wantsAdmin } from "/assets/admin-token.js";
import { html } from "/assets/dom.js";
import { span } from "/assets/format.js";
import { address, example } from "./openapi.js";

const SHOWN_CHARS_MAX = 20_000;
const TIMEOUT_MS = 130_000;

/**
 * @param {any} api
 * @param {import("./openapi.js").ApiOperation} operation
 * @returns {HTMLFormElement}
 */
export function tryIt(api, operation) {
  const form = html("form", { class: "try-it stack" }, html("h3", {}, "Try it"));
  const inputs = operation.parameters.filter(({ in: where }) => where !== "cookie").map((parameter) => input(operation, parameter));
  for (const { label, field } of inputs) form.append(label, field);
  const body = operation.body === null ? null : bodyField(api, operation);
  if (body !== null) form.append(body.label, body.field);
  const button = html("button", { class: "button" }, `Send ${operation.method}`);
  const answer = html("div", { role: "status" });
  form.append(button, answer);
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    button.disabled = true;
    void send(operation, inputs, body?.field.value ?? null, answer).finally(() => {
      button.disabled = false;
      // A button loses the focus while it is disabled. Whoever has moved on meanwhile is left there.
      if (document.activeElement !== document.body) return;
      button.focus({ preventScroll: true });
      answer.scrollIntoView({ block: "nearest" });
    });
  });
  return form;
}

/**
 * @param {import("./openapi.js").ApiOperation} operation
 * @param {any} parameter
 */
function input(operation, parameter) {
  const id = `${operation.id}-${parameter.name}`;
  const field = html("input", { type: "text", name: parameter.name, id, required: parameter.required === true });
  const label = html("label", { for: id }, parameter.name);
  return { label, field, where: String(parameter.in) };
}

/**
 * @param {any} api
 * @param {import("./openapi.js").ApiOperation} operation
 */
function bodyField(api, operation) {
  const field = html("textarea", { id: `${operation.id}-body`, spellcheck: "false" });
  field.value = JSON.stringify(example(api, operation.body), null, 2);
  field.rows = Math.min(12, field.value.split("\n").length + 1);
  return { label: html("label", { for: field.id }, "Body (JSON)"), field };
}

/**
 * @param {import("./openapi.js").ApiOperation} operation
 * @param {{field: HTMLInputElement, where: string}[]} inputs
 * @param {string | null} body
 * @param {HTMLElement} answer
 */
async function send(operation, inputs, body, answer) {
  const values = Object.fromEntries(inputs.map(({ field }) => [field.name, field.value]));
  const headers = new Headers(inputs.filter(({ where, field }) => where === "header" && field.value !== "").map(({ field }) => [field.name, field.value]));
  if (body !== null) headers.set("content-type", "application/json");
  const began = performance.now();
  const ask = () => {
    for (const [name, value] of Object.entries(adminHeaders())) headers.set(name, value);
    return fetch(address(operation, values), { method: operation.method, headers, body, signal: AbortSignal.timeout(TIMEOUT_MS) });
  };
  try {
    let response = await ask();
    while (wantsAdmin(response) && (await askForToken())) response = await ask();
    const type = response.headers.get("content-type") ?? "";
    if (type.startsWith("text/event-stream")) return void show(answer, `${response.status}`, await firstPiece(response), began);
    const text = await response.text();
    const words = type.includes("json") ? pretty(text) : text;
    show(answer, `${response.status} ${response.statusText}`, `${type}\n\n${words}`, began);
  } catch (error) {
    show(answer, "No answer", String(error), began);
  }
}

/**
 * @param {HTMLElement} answer
 * @param {string} status
 * @param {string} text
 * @param {number} began
 */
function show(answer, status, text, began) {
  const head = `${status.trim()} · ${span(performance.now() - began)} as seen from this browser`;
  const shown = text.length > SHOWN_CHARS_MAX ? `${text.slice(0, SHOWN_CHARS_MAX)}\n… cut here` : text;
  answer.replaceChildren(html("p", { class: "answer-status" }, head), html("pre", { tabindex: 0 }, shown));
}

/**
 * The beginning of an event stream, which has no end to wait for.
 * @param {Response} response
 */
async function firstPiece(response) {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  const piece = await reader?.read();
  await reader?.cancel();
  return `text/event-stream, its first piece:\n\n${piece?.value ?? ""}`;
}

/** @param {string} text */
function pretty(text) {
  try {
    return JSON.stringify(JSON.parse(text), null, 2);
  } catch {
    return text;
  }
}
