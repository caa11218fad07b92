// Converts a mark's properties to the `set` field of files and copies, and back to operations.

import { keyOf, TARGETS_MAX, TEXT_BYTES_MAX } from "../core/operations.js";
import { FEATURES } from "../core/properties.js";
import { visibleThread } from "./threads.js";
import { LETTERS_MAX, writing } from "./writing.js";

export { writing };

/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").OpId} OpId */
/** @typedef {import("../core/types.d.ts").Settings} Settings */
/** @typedef {import("../core/types.d.ts").Shown} Shown */

/** A copy has its own place in the pile, and groups have names. */
const COPIED = Object.keys(FEATURES).filter((name) => !["rank", "group"].includes(name));
/** Keys of the attachments that files keep beside the comments. Only the last of each counts, and `OWN` ones only from the mark's site. */
export const OWN = ["author", "style"];
const LATEST = ["link", "route"];

/** @param {Shown} shown @returns {{set?: Settings}} nothing when nothing was set */
export function settingsOf({ operation, features, dx, dy }) {
  if (!features) return {};
  const { values, words, points, start, end, by } = features;
  /** @type {Settings} */
  const set = {};
  for (const name of COPIED) if (/** @type {any} */ (values)[name]) Object.assign(set, { [name]: /** @type {any} */ (values)[name] });
  if (values.heads === 0 && "form" in operation && operation.form === "arrow") set.heads = 0;
  if (words) set.words = words;
  if (points) set.points = Array.from(points, (value, at) => value + (at % 2 ? dy : dx));
  if (start) set.start = { of: keyOf(start), x: start.x, y: start.y };
  if (end) set.end = { of: keyOf(end), x: end.x, y: end.y };
  if (values.group && by.group) set.groupName = keyOf(by.group);
  const own = features.said.filter(({ key, site }) => OWN.includes(key) && site === operation.site);
  const attachments = [...new Map(own.map(({ key, value }) => [key, { key, value }])).values(), ...visibleThread(features.said)];
  for (const name of LATEST) {
    const latest = features.said.findLast(({ key }) => key === name);
    if (latest && latest.value !== "{}") attachments.push(latest);
  }
  if (attachments.length) set.attachments = attachments.map(({ key, value }) => ({ key, value }));
  return Object.keys(set).length ? { set } : {};
}

/** Marks that others in a file are tied to have a name there. @param {Shown[]} shown */
export const namesOf = (shown) => new Set(shown.flatMap(({ features }) => [features?.start, features?.end].flatMap((anchor) => (anchor ? keyOf(anchor) : []))));

/**
 * Marks, and then what is set on them.
 * @param {(Body & {set?: Settings, id?: string})[]} bodies @param {{identity: {site: string}, seq: number}} replica that is to make them, at once
 */
export function withSettings(bodies, { identity: { site }, seq }) {
  /** @type {Map<string, OpId>} */
  const names = new Map();
  /** @type {Map<string, OpId[]>} */
  const groups = new Map();
  bodies.forEach(({ id, set }, at) => {
    const own = { site, seq: seq + at + 1 };
    if (id !== undefined) names.set(id, own);
    if (set?.groupName && !groups.get(set.groupName)?.push(own)) groups.set(set.groupName, [own]);
  });
  const marks = bodies.map(({ set, id, ...body }) => beginningOf(/** @type {Body} */ (body)));
  const settings = bodies.flatMap((body, at) => {
    const [own, mark] = [{ site, seq: seq + at + 1 }, marks[at]];
    const rest = body.kind === "text" && mark?.kind === "text" ? body.text.slice(mark.text.length) : "";
    return [...writing(own, [], { ...own, at: LETTERS_MAX }, rest), ...(body.set ? operationsOf(body.set, own, names) : [])];
  });
  const grouped = [...groups.values()].filter(({ length }) => length > 1 && length <= TARGETS_MAX).map((targets) => /** @type {Body} */ ({ kind: "arrange", targets, group: 1 }));
  return [...marks, ...settings, ...grouped];
}

/** A text may have grown beyond what one operation holds. Its copy starts with the first letters. @param {Body} body @returns {Body} */
export function beginningOf(body) {
  if (body.kind !== "text" || new TextEncoder().encode(body.text).length <= TEXT_BYTES_MAX) return body;
  return { ...body, text: [...body.text].slice(0, LETTERS_MAX).join("") };
}

/** @param {Settings} set @param {OpId} id @param {Map<string, OpId>} names of marks that it may be tied to @returns {Body[]} */
export function operationsOf({ words, points, start, end, groupName, attachments = [], ...values }, id, names) {
  const targets = [id];
  /** @type {Body[]} */
  const bodies = points ? [{ kind: "reshape", targets, points, pressures: null }] : [];
  if (words) bodies.push(...writing(id, [], { ...id, at: 0 }, words));
  if (Object.keys(values).length) bodies.push({ kind: "arrange", targets, ...values });
  for (const { key, value } of attachments) bodies.push({ kind: "attach", targets, key, value });
  for (const [ends, anchor] of /** @type {const} */ ([[1, start], [2, end]])) {
    const mark = anchor && names.get(anchor.of);
    if (mark) bodies.push({ kind: "bind", targets, ends, anchor: { ...mark, x: anchor.x, y: anchor.y } });
  }
  return bodies;
}
