// A form that sends one operation of the API and shows what came back.

import { askForToken } from "/assets/admin-token.js";
import { html, one, setDisabled } from "/assets/dom.js";
import { connectionFailed, explain, reach, wantsAdmin } from "/assets/fetch.js";
import { span } from "/assets/format.js";
import { needOf, takesKey } from "./access.js";
import { address, example, resolve } from "./openapi.js";

const SHOWN_CHARS_MAX = 20_000;
const TIMEOUT_MS = 130_000;

/**
 * @param {any} api
 * @param {import("./openapi.js").ApiOperation} operation
 * @param {import("./access.js").Caller} caller
 * @returns {HTMLElement} the form, or first what the caller needs for it
 */
export function tryIt(api, operation, caller) {
  const form = formOf(api, operation, caller);
  const need = needOf(operation, caller);
  if (need === null) return form;
  const note = html("div", { class: "try-it stack" }, html("p", {}, need.words));
  if (need.opener === undefined) return note;
  const opener = html("button", { type: "button", class: "button button-small" }, need.opener);
  opener.addEventListener("click", () => {
    note.replaceWith(form);
    one("input, textarea, button", HTMLElement, form).focus();
  });
  note.append(opener);
  return note;
}

/**
 * @param {any} api
 * @param {import("./openapi.js").ApiOperation} operation
 * @param {import("./access.js").Caller} caller
 */
function formOf(api, operation, caller) {
  const form = html("form", { class: "try-it stack" }, html("h3", {}, "Try it"));
  const inputs = operation.parameters.filter(({ in: where }) => where !== "cookie").map((parameter) => input(operation, parameter));
  if (takesKey(operation)) inputs.unshift(input(operation, { name: "Gateway key", in: "key", required: caller.needsKey && !caller.isAdmin }));
  for (const { label, field } of inputs) form.append(label, field);
  const body = operation.body === null ? null : bodyField(api, operation, caller);
  if (body !== null) form.append(body.label, body.field);
  const button = html("button", { class: "button" }, `Send ${operation.method}`);
  const answer = html("div", { role: "status" });
  form.append(button, answer);
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    setDisabled(button, true);
    const began = performance.now();
    answer.replaceChildren(html("p", { class: "small soft" }, "Waiting for the answer …"));
    void send(operation, inputs, body?.field.value ?? null)
      .catch((error) => {
        const { headline, detail, next } = explain(error);
        return { status: headline, text: `${detail} ${next}` };
      })
      .then(({ status, text }) => {
        show(answer, status, text, began);
        setDisabled(button, false);
        if (document.activeElement === button) answer.scrollIntoView({ block: "nearest" });
      });
  });
  return form;
}

/**
 * @param {import("./openapi.js").ApiOperation} operation
 * @param {any} parameter
 */
function input(operation, parameter) {
  const id = `${operation.id}-${parameter.name.replaceAll(" ", "-")}`;
  const field = html("input", { type: parameter.in === "key" ? "password" : "text", autocomplete: "off", name: parameter.name, id, required: parameter.required === true });
  const label = html("label", { for: id }, parameter.name);
  return { label, field, where: String(parameter.in) };
}

/**
 * @param {any} api
 * @param {import("./openapi.js").ApiOperation} operation
 * @param {import("./access.js").Caller} caller
 */
function bodyField(api, operation, caller) {
  const field = html("textarea", { id: `${operation.id}-body`, spellcheck: "false" });
  const given = operation.example ?? example(api, operation.body);
  const body = takesKey(operation) && given?.model ? { ...given, model: caller.model ?? "PROVIDER/MODEL" } : given;
  field.value = JSON.stringify(body, null, 2);
  const empty = (resolve(api, operation.body).required ?? []).filter((/** @type {string} */ name) => body?.[name] === "");
  if (empty.length > 0) field.setCustomValidity(`Fill in ${empty.join(", ")} first.`);
  field.addEventListener("input", () => field.setCustomValidity(""));
  field.rows = Math.min(12, field.value.split("\n").length + 1);
  return { label: html("label", { for: field.id }, "Body (JSON)"), field };
}

/**
 * @param {import("./openapi.js").ApiOperation} operation
 * @param {{field: HTMLInputElement, where: string}[]} inputs
 * @param {string | null} body
 */
async function send(operation, inputs, body) {
  const values = Object.fromEntries(inputs.map(({ field }) => [field.name, field.value]));
  const headers = Object.fromEntries(inputs.filter(({ where, field }) => where === "header" && field.value !== "").map(({ field }) => [field.name, field.value]));
  if (body !== null) headers["content-type"] = "application/json";
  const key = inputs.find(({ where }) => where === "key")?.field.value.trim();
  if (key) {
    headers.authorization = `Bearer ${key}`;
    headers["x-api-key"] = key;
  }
  const ask = () => reach(address(operation, values), { method: operation.method, headers, body, signal: AbortSignal.timeout(TIMEOUT_MS) });
  let response = await ask();
  if (wantsAdmin(response) && (await askForToken())) response = await ask();
  const type = response.headers.get("content-type") ?? "";
  if (type.startsWith("text/event-stream")) return { status: `${response.status}`, text: await firstPiece(response) };
  const text = await response.text().catch(connectionFailed);
  return { status: `${response.status} ${response.statusText}`, text: `${type}\n\n${type.includes("json") ? pretty(text) : text}` };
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
  const piece = await reader?.read().catch(connectionFailed);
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
