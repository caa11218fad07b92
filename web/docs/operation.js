// One operation of the API page: its row, and the parameters, answers and form that it opens to.

import { html } from "/assets/dom.js";
import { needOf } from "./access.js";
import { resolve, typeWords } from "./openapi.js";
import { tryIt } from "./try-it.js";

/** @typedef {import("./openapi.js").ApiOperation} ApiOperation */

/**
 * @param {any} api
 * @param {ApiOperation} operation
 * @param {import("./access.js").Caller} caller
 */
export function renderOperation(api, operation, caller) {
  const tag = needOf(operation, caller)?.tag;
  // Each part keeps the slash at its end, and the style sheet breaks lines only between parts.
  const parts = operation.path.split(/(?<=.\/)/).map((part) => html("span", {}, part));
  const summary = html(
    "summary",
    {},
    html("span", { class: "method" }, operation.method),
    html("code", { class: "path" }, ...parts),
    html(
      "span",
      { class: "operation-words" },
      ...prose(operation.summary),
      ...(tag ? [" ", html("span", { class: "need" }, tag)] : []),
    ),
  );
  const details = html("details", { class: "operation", id: operation.id }, summary);
  details.addEventListener("toggle", () => {
    if (details.open && details.childElementCount === 1) details.append(inside(api, operation, caller));
  });
  return details;
}

/**
 * @param {any} api
 * @param {ApiOperation} operation
 * @param {import("./access.js").Caller} caller
 */
function inside(api, operation, caller) {
  const body = html("div", { class: "stack" });
  if (operation.isAdmin) body.append(html("p", { class: "small" }, "Sign in, or send the admin token as Bearer."));
  if (operation.parameters.length > 0) {
    const rows = operation.parameters.map((each) =>
      field(each.name, `${each.in}, ${typeWords(api, each.schema)}`, each.required, each.description),
    );
    body.append(html("h3", {}, "Parameters"), html("table", { class: "fields" }, ...rows));
  }
  if (operation.body !== null) body.append(html("h3", {}, "Body"), properties(api, operation.body));
  if (operation.example) body.append(html("pre", { tabindex: 0 }, JSON.stringify(operation.example, null, 2)));
  const link = html("a", { href: `${location.pathname}#${operation.id}` }, "Link to this operation");
  body.append(html("h3", {}, "Answers"), answers(api, operation), html("p", { class: "small" }, link));
  return html("div", { class: "operation-body" }, tryIt(api, operation, caller), body);
}

/**
 * @param {any} api
 * @param {ApiOperation} operation
 */
function answers(api, operation) {
  const list = html("dl", { class: "answers" });
  for (const [status, answer] of operation.responses) {
    const definition = html("dd", {}, ...prose(answer.description ?? ""));
    for (const [type, { schema }] of Object.entries(/** @type {Record<string, any>} */ (answer.content ?? {}))) {
      definition.append(" ", html("code", { class: "media" }, type));
      if (type === "application/json") definition.append(properties(api, schema));
    }
    list.append(html("dt", {}, status), definition);
  }
  return list;
}

/**
 * @param {any} api
 * @param {any} schema
 */
function properties(api, schema) {
  const known = resolve(api, schema);
  const required = new Set(known.required ?? []);
  const rows = Object.entries(/** @type {Record<string, any>} */ (known.properties ?? {})).map(([name, part]) =>
    field(name, typeWords(api, part), required.has(name), resolve(api, part).description ?? part.description),
  );
  if (rows.length === 0) return html("p", { class: "small soft" }, typeWords(api, schema));
  return html("table", { class: "fields" }, ...rows);
}

/**
 * @param {string} name
 * @param {string} type
 * @param {boolean} isRequired
 */
function field(name, type, isRequired, description = "") {
  return html(
    "tr",
    {},
    html("th", { scope: "row" }, html("code", {}, name)),
    html("td", {}, isRequired ? "required" : "optional"),
    html("td", {}, type),
    html("td", {}, ...prose(description)),
  );
}

/**
 * The parts of a text that has names of code between backticks, as docstrings do.
 * @param {string} text
 */
export function prose(text) {
  return text.split(/`([^`]+)`/).map((part, at) => (at % 2 === 1 ? html("code", {}, part) : part));
}
