// What a simulated provider can be told to do wrong, in words for a button. Pure.

import { API } from "../source.js";

export const HEAL_URL = `${API.demo}/heal`;
/** A fault heals by itself, for whoever leaves the page without healing it. */
export const LASTS_S = 20;

export const FAULTS = /** @type {const} */ ([
  { kind: "refuse", label: "Kill", effect: "connections are refused" },
  { kind: "error", label: "500", effect: "every answer is an error" },
  { kind: "rate_limit", label: "429", effect: "too many requests, Retry-After" },
  { kind: "hang", label: "Hang", effect: "takes requests, never answers" },
  { kind: "drip", label: "Drip", effect: "one token per second" },
  { kind: "cut", label: "Cut", effect: "breaks off in mid-answer" },
  { kind: "bad_json", label: "Bad JSON", effect: "sends invalid JSON" },
]);

/**
 * @param {string} provider
 * @returns {string} where it is told to fail
 */
export function faultUrl(provider) {
  return `${API.demo}/simulated/${encodeURIComponent(provider)}/fault`;
}
