// Folds a board's attachments into comment threads, the vote and the timer. docs/liveboard/operations.md has the format.

import { attachmentsOf } from "../client/attachment_index.js";
import { fieldsOf, natural } from "../client/attachments.js";
import { keyOf } from "../core/operations.js";

export const VOTES_MAX = 20;
export const TIMER_MS_MAX = 24 * 3_600_000;

/** @typedef {import("../core/picture.js").Picture} Picture */
/** @typedef {{id: string, person: string, name: string, text: string, at: number}} Comment */
/** @typedef {ReturnType<typeof counted>} Poll */
/** `written` also counts deleted comments. @typedef {{key: string, comments: Comment[], written: number, isResolved: boolean}} Thread */

/** @param {unknown} value */
const string = (value) => (typeof value === "string" ? value : "");

/** The attachments of one key that were not undone, with the mark that each is about. @param {Picture} picture @param {string} name */
function entries(picture, name) {
  const found = attachmentsOf(picture, name).filter((each) => !picture.isHidden(keyOf(each)));
  return found.map(({ targets: [target], value }) => ({ key: target ? keyOf(target) : "", fields: fieldsOf(value) }));
}

/** The threads of visible marks, oldest first. @param {Picture} picture @returns {Thread[]} */
export function threadsOf(picture) {
  /** @type {Map<string, Map<string, Comment>>} */
  const threads = new Map();
  for (const { key, fields } of entries(picture, "comment")) {
    const comment = { id: string(fields.id), person: string(fields.person), name: string(fields.name), text: string(fields.text), at: natural(fields.at) };
    if (picture.get(key)) threads.set(key, (threads.get(key) ?? new Map()).set(`${comment.person} ${comment.id}`, comment));
  }
  const resolved = new Map(entries(picture, "resolved").map(({ key, fields }) => [key, natural(fields.seen)]));
  return [...threads].flatMap(([key, all]) => {
    const comments = [...all.values()].filter(({ text }) => text);
    // A comment that the resolver had not seen keeps the thread open.
    return comments.length ? { key, comments, written: all.size, isResolved: (resolved.get(key) ?? 0) >= all.size } : [];
  });
}

/** The current vote; null when there is none. @param {Picture} picture */
export function pollOf(picture) {
  const fields = entries(picture, "poll").at(-1)?.fields ?? {};
  return string(fields.id) ? counted(picture, fields, entries(picture, "vote")) : null;
}

/** All votes, also cleared and replaced ones, oldest first. @param {Picture} picture */
export function pollsOf(picture) {
  const latest = new Map(entries(picture, "poll").map(({ fields }) => [string(fields.id), fields]));
  const cast = entries(picture, "vote");
  return [...latest].flatMap(([id, fields]) => (id ? counted(picture, fields, cast) : []));
}

/** The value of the attachment that makes a vote the current one. @param {Poll} poll */
export const stateOf = ({ id, allowance, isOpen }, open = isOpen) => ({ id, votes: allowance, open });

/** @param {number} count */
export const votesInWords = (count) => `${count} vote${count === 1 ? "" : "s"}`;

/** Votes on deleted marks go back to their owners. @param {Picture} picture @param {Record<string, unknown>} fields @param {ReturnType<typeof entries>} cast */
function counted(picture, { id, votes, open, total }, cast) {
  const allowance = Math.min(natural(votes), VOTES_MAX);
  /** Votes by person, then by mark. @type {Map<string, Map<string, number>>} */
  const ballots = new Map();
  for (const { key, fields } of cast) {
    if (fields.poll !== id || !picture.get(key)) continue;
    const ballot = ballots.get(string(fields.person)) ?? new Map();
    ballots.set(string(fields.person), ballot);
    ballot.delete(key);
    const count = Math.min(natural(fields.count), allowance - sum(ballot));
    if (count) ballot.set(key, count);
  }
  /** @type {Map<string, number>} */
  const totals = new Map();
  for (const ballot of ballots.values()) for (const [key, count] of ballot) totals.set(key, (totals.get(key) ?? 0) + count);
  return { id: string(id), allowance, isOpen: open === true, ballots, totals, totalAtEnd: typeof total === "number" ? total : null };
}

/** A sentence if votes came or went after the vote had ended, or else an empty string. @param {Poll} poll */
export function changeOfResult({ isOpen, totals, totalAtEnd }) {
  const now = sum(totals);
  if (isOpen || totalAtEnd === null || totalAtEnd === now) return "";
  const cause = now > totalAtEnd ? "Votes arrived late, or an object came back." : "Votes were withdrawn, or their object was deleted.";
  return `The result had ${votesInWords(totalAtEnd)} when the vote ended, and now has ${now}. ${cause}`;
}

/** @param {Map<string, number>} votes */
export const sum = (votes) => [...votes.values()].reduce((total, count) => total + count, 0);

/** @param {Picture} picture @param {number} now the server's time in ms @returns {{leftMs: number, isRunning: boolean} | null} `leftMs` is negative after the end */
export function timerOf(picture, now) {
  const { endsAt, leftMs } = entries(picture, "timer").at(-1)?.fields ?? {};
  if (natural(endsAt)) return { leftMs: Math.min(natural(endsAt) - now, TIMER_MS_MAX), isRunning: true };
  return natural(leftMs) ? { leftMs: Math.min(natural(leftMs), TIMER_MS_MAX), isRunning: false } : null;
}
