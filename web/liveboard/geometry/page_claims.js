// Decides between pages that lie on each other. A page edit leaves a claim on what it moves: an attachment that names the page.

import { fieldsOf } from "../client/attachments.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("./page_order.js").Page} Page */

export const CLAIM = "page";

/** @param {Shown} shown */
const claimOn = ({ features }) => features?.said.findLast(({ key }) => key === CLAIM);

/** The key of the frame with which an object moved last. Any client may have written it. @param {Shown} shown */
export const claimantOf = (shown) => fieldsOf(claimOn(shown)?.value).page;

/** The board's clock when a page came to its place. @param {Page} page */
const arrivalOf = ({ frame }) => (claimOn(frame) ?? frame.operation).lamport;

/**
 * The page that brought an object along. Otherwise the one that had arrived last when the object was made.
 * @param {Shown} shown @param {Page[]} rivals at least one
 */
export function ownerAmong(shown, rivals) {
  const claimant = claimantOf(shown);
  const claiming = rivals.find((page) => page.key === claimant);
  if (claiming) return claiming;
  const byArrival = rivals.toSorted((one, other) => arrivalOf(one) - arrivalOf(other) || one.number - other.number);
  return /** @type {Page} */ (byArrival.findLast((page) => arrivalOf(page) < shown.operation.lamport) ?? byArrival[0]);
}
