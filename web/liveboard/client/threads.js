// Reduces a mark's comments to those that people can see, so that no file or copy holds a deleted one.

import { fieldsOf, natural } from "./attachments.js";

/** @typedef {{key: string, value: string}} Attachment */

/** The keys of the attachments that make up a thread of comments. */
export const THREAD = ["comment", "resolved"];

/** The attachments of the thread as it shows now. @param {Attachment[]} attachments of one mark, in the board's order */
export function visibleThread(attachments) {
  /** @type {Map<string, Attachment>} */
  const latest = new Map();
  for (const { key, value } of attachments) {
    if (key !== "comment") continue;
    const { person, id } = fieldsOf(value);
    latest.set(JSON.stringify([person, id]), { key, value });
  }
  const comments = [...latest.values()].filter(({ value }) => fieldsOf(value).text);
  const resolved = attachments.findLast(({ key }) => key === "resolved");
  // `seen` also counts the deleted comments, so it has to shrink with them.
  const isResolved = comments.length > 0 && natural(fieldsOf(resolved?.value).seen) >= latest.size;
  return isResolved ? [...comments, { key: "resolved", value: JSON.stringify({ seen: comments.length }) }] : comments;
}

/** A file of an earlier release may hold deleted comments. @param {Attachment[]} attachments */
export function withoutDeletedComments(attachments) {
  const others = attachments.filter(({ key }) => !THREAD.includes(key));
  return [...others, ...visibleThread(attachments)];
}
