// How the figures and demonstrations of an article tell a failure.

import { explain } from "/assets/fetch.js";

/** @param {unknown} error */
export function inWords(error) {
  const { headline, detail, next } = explain(error);
  return `${headline}. ${detail} ${next}`;
}
