// Converts a mark's properties to the `set` field of files and copies, and back to operations.

import { keyOf, TARGETS_MAX, TEXT_BYTES_MAX } from "../core/operations.js";
import { FEATURES } from "../core/properties.js";

/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").OpId} OpId */
/** @typedef {import("../core/types.d.ts").Settings} Settings */
/** @typedef {import("../core/types.d.ts").Shown} Shown */

/** A copy has its own place in the pile, and groups have names. */
const COPIED = Object.keys(FEATURES).filter((name) => !["rank", "group", "locked"].includes(name));
/** Keys of the attachments that files keep. Copies keep only `OWN`. */
export const OWN = ["author", "style"];
const THREAD = ["comment", "resolved"];
/** No letter takes more bytes. */
const LETTERS_MAX = TEXT_BYTES_MAX / 4;
/** Of one operation, which has to stay below 32,768 bytes. */
const INSERTS_MAX = 7;
const CUTS_MAX = 512;

/** @param {Shown} shown @returns {{set?: Settings}} nothing when nothing was set */
export function settingsOf({ operation, features, dx, dy }) {
  if (!features) return {};
  const { values, words, points, start, end, by } = features;
  /** @type {Settings} */
  const set = {};
  for (const name of COPIED) if (/** @type {any} */ (values)[name]) Object.assign(set, { [name]: /** @type {any} */ (values)[name] });
  if (words) set.words = words;
  if (points) set.points = Array.from(points, (value, at) => value + (at % 2 ? dy : dx));
  if (start) set.start = { of: keyOf(start), x: start.x, y: start.y };
  if (end) set.end = { of: keyOf(end), x: end.x, y: end.y };
  if (values.group && by.group) set.groupName = keyOf(by.group);
  const attachments = features.said.filter(({ key, site }) => THREAD.includes(key) || (OWN.includes(key) && site === operation.site));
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
    if (set?.groupName) groups.set(set.groupName, [...(groups.get(set.groupName) ?? []), own]);
  });
  const marks = bodies.map(({ set, id, ...body }) => /** @type {Body} */ (body));
  const settings = bodies.flatMap(({ set }, at) => (set ? operationsOf(set, { site, seq: seq + at + 1 }, names) : []));
  const grouped = [...groups.values()].filter(({ length }) => length > 1 && length <= TARGETS_MAX).map((targets) => /** @type {Body} */ ({ kind: "arrange", targets, group: 1 }));
  return [...marks, ...settings, ...grouped];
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

/**
 * Takes letters out of a mark's words and puts others in.
 * @param {OpId} mark @param {import("../core/types.d.ts").Write["cuts"]} cuts @param {OpId & {at: number}} place that new ones stand behind @param {string} text
 * @returns {Body[]}
 */
export function writing({ site, seq }, cuts, place, text) {
  const letters = [...text];
  const parts = Array.from({ length: Math.ceil(letters.length / LETTERS_MAX) }, (_, at) => letters.slice(at * LETTERS_MAX, (at + 1) * LETTERS_MAX).join(""));
  // Of what is put behind one letter the latest comes first.
  const inserts = parts.reverse().map((part) => ({ ...place, text: part }));
  /** @type {Body[]} */
  const bodies = [];
  for (let at = 0; at === 0 || at < Math.max(inserts.length / INSERTS_MAX, cuts.length / CUTS_MAX); at += 1) {
    bodies.push({
      kind: "write",
      targets: [{ site, seq }],
      cuts: cuts.slice(CUTS_MAX * at, CUTS_MAX * (at + 1)),
      inserts: inserts.slice(INSERTS_MAX * at, INSERTS_MAX * (at + 1)),
    });
  }
  return bodies;
}
