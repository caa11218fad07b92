// Places the names of rows at both ends of each row. Pure.

import { ROWS_PX, toPlan } from "./view.js";

/** @typedef {import("./plan.js").Plan} Plan */
/** @typedef {import("./plan.js").Section} Section */
/** @typedef {import("./view.js").View} View */
/** @typedef {{text: string, x: number, y: number, size: number, width: number, isPinned?: boolean}} Label its middle, in CSS pixels */
/** @typedef {{width: number, height: number}} Canvas */

/** A venue with more rows names them only from near. */
const ROWS_FROM_AFAR_MAX = 120;
const SIZE_PX_MIN = 10;
const SIZE_PX_MAX = 14;
/** A letter's width and height, as shares of the font's size. */
const LETTER_WIDTH = 0.62;
const LETTER_HEIGHT = 0.85;
const GAP_PX = 3;

/**
 * From afar, a name is left out where it would cover a seat or another name.
 * From near, a row whose ends are both out of sight has its name pinned to the edge.
 * @param {Plan} plan
 * @param {Section[]} sections those in sight
 * @param {View} view
 * @param {Canvas} canvas
 * @returns {Label[]}
 */
export function rowLabels(plan, sections, view, canvas) {
  const isNear = plan.pitch_m * view.scale >= ROWS_PX;
  if (!isNear && plan.rows.length > ROWS_FROM_AFAR_MAX) return [];
  const rows = sections.flatMap((section) => section.rows);
  if (isNear) return rows.flatMap((row) => labelsInSight(plan, row, view, canvas));
  const ends = rows.flatMap((row) => endsOf(plan, row, view));
  /** @type {Label[]} */
  const placed = [];
  for (const label of ends) {
    label.x = Math.min(Math.max(label.x, label.width / 2), canvas.width - label.width / 2);
    const { x, y } = toPlan(view, label);
    const coversSeat = plan.seatAt(x, y, label.size / 2 / view.scale) >= 0;
    if (!coversSeat && !placed.some((other) => overlap(label, other))) placed.push(label);
  }
  return placed;
}

/**
 * @param {Plan} plan
 * @param {Section["rows"][number]} row
 * @param {View} view
 * @param {Canvas} canvas
 * @returns {Label[]}
 */
function labelsInSight(plan, row, view, canvas) {
  const ends = endsOf(plan, row, view);
  const isWhole = (/** @type {Label} */ label) => {
    const { x, y } = within(label, canvas);
    return x === label.x && y === label.y;
  };
  if (ends.some(isWhole)) return ends;
  const seat = row.along.find((each) => {
    const x = (plan.x[each] ?? 0) * view.scale + view.x;
    const y = (plan.y[each] ?? 0) * view.scale + view.y;
    return x >= 0 && x <= canvas.width && y >= 0 && y <= canvas.height;
  });
  if (seat === undefined) return [];
  return [{ ...within(labelAt(plan, row, seat, -1, view), canvas), isPinned: true }];
}

/** The label, moved as little as it takes to be whole. @param {Label} label @param {Canvas} canvas */
function within(label, canvas) {
  const [across, down] = [label.width / 2 + GAP_PX, label.size / 2];
  const x = Math.min(Math.max(label.x, across), canvas.width - across);
  const y = Math.min(Math.max(label.y, down), canvas.height - down);
  return { ...label, x, y };
}

/** @param {Plan} plan @param {Section["rows"][number]} row @param {View} view */
function endsOf(plan, row, view) {
  return [labelAt(plan, row, row.along.at(0) ?? 0, -1, view), labelAt(plan, row, row.along.at(-1) ?? 0, 1, view)];
}

/**
 * @param {Plan} plan
 * @param {Section["rows"][number]} row
 * @param {number} seat
 * @param {number} way -1 for the side of the row's first seat, 1 for that of its last one
 * @param {View} view
 * @returns {Label}
 */
function labelAt(plan, row, seat, way, view) {
  const pitch = row.pitch_m * view.scale;
  const size = Math.min(Math.max(plan.pitch_m * view.scale * 0.5, SIZE_PX_MIN), SIZE_PX_MAX);
  const width = row.label.length * size * LETTER_WIDTH;
  const angle = Math.atan2(plan.half.y[seat] ?? 0, plan.half.x[seat] ?? 0);
  const away = way * Math.max(pitch, (pitch + width) / 2 + GAP_PX);
  const x = (plan.x[seat] ?? 0) * view.scale + view.x + Math.cos(angle) * away;
  const y = (plan.y[seat] ?? 0) * view.scale + view.y + Math.sin(angle) * away;
  return { text: row.label, x, y, size, width };
}

/** @param {Label} one @param {Label} other */
function overlap(one, other) {
  const isBeside = Math.abs(one.x - other.x) < (one.width + other.width) / 2;
  return isBeside && Math.abs(one.y - other.y) < one.size * LETTER_HEIGHT;
}
