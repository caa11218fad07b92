// Lines that are tied to marks end at their edges, wherever those are moved. No browser needed.

import { keyOf } from "../core/operations.js";
import { boxBetween, boxOf, grown, middleOf, turned, rotationOf } from "./boxes.js";

/** @typedef {import("../core/types.d.ts").Anchor} Anchor */
/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("./boxes.js").Box} Box */
/** @typedef {import("./boxes.js").Point} Point */
/** @typedef {{get: (key: string) => Shown | undefined}} Marks */
/** Where a line is tied: the place, and the mark's box before it was turned. @typedef {{point: Point, box: Box, turn: number}} Place */

/** Between the end of a line and what it is tied to, in units. */
const GAP = 24;

export class Bindings {
  /** By key of a mark, the lines that were ever tied to it. @type {Map<string, Set<string>>} */
  #lines = new Map();
  #measure;

  /** @param {import("./text_layout.js").Measure} measure */
  constructor(measure) {
    this.#measure = measure;
  }

  /** How marks look, with the lines that are tied to them. @param {Iterable<string>} keys @param {Marks} marks */
  looks(keys, marks) {
    const all = new Set(keys);
    for (const key of keys) for (const line of this.#lines.get(key) ?? []) all.add(line);
    return new Map([...all].map((key) => [key, this.look(marks.get(key), marks)]));
  }

  /** A mark as it is to be drawn. @template {Shown | undefined} T @param {T} shown @param {Marks} marks @returns {T} */
  look(shown, marks) {
    if (!shown?.features || shown.operation.kind !== "shape") return shown;
    const { operation, features, dx, dy } = shown;
    const places = [features.start, features.end].map((anchor) => anchor && this.#placeOf(anchor, marks, keyOf(operation)));
    if (!places.some(Boolean)) return shown;
    const { x0, y0, x1, y1 } = operation;
    const points = Array.from(features.points ?? [x0, y0, x1, y1]);
    const last = points.length - 2;
    const pointAt = (/** @type {number} */ at) => /** @type {Point} */ ([Number(points[at]) + dx, Number(points[at + 1]) + dy]);
    // A straight line goes from one mark to the other; one with bends leaves towards the next of them.
    const towards = last > 2 ? [pointAt(2), pointAt(last - 2)] : [places[1]?.point ?? pointAt(last), places[0]?.point ?? pointAt(0)];
    places.forEach((place, end) => {
      if (!place) return;
      const [x, y] = edgeOf(place, /** @type {Point} */ (towards[end]));
      points.splice(end ? last : 0, 2, Math.round(x - dx), Math.round(y - dy));
    });
    const [fromX = 0, fromY = 0] = points;
    const [toX = 0, toY = 0] = points.slice(last);
    return { ...shown, operation: { ...operation, x0: fromX, y0: fromY, x1: toX, y1: toY }, features: { ...features, points: features.points && points } };
  }

  /** Unties the lines whose marks go; they stay where they end now. @param {Set<string>} gone @param {Marks} marks as they are drawn @returns {Body[]} */
  released(gone, marks) {
    const lines = new Set([...gone].flatMap((key) => [...(this.#lines.get(key) ?? [])]));
    return [...lines].flatMap((key) => (gone.has(key) ? [] : untied(marks.get(key), (anchor) => gone.has(anchor))));
  }

  /** Unties the lines that are moved away from their marks. @param {Set<string>} moved @param {Marks} marks as they are drawn @returns {Body[]} */
  freed(moved, marks) {
    return [...moved].flatMap((key) => untied(marks.get(key), (anchor) => !moved.has(anchor)));
  }

  /** @param {Anchor} anchor @param {Marks} marks @param {string} line @returns {Place | null} */
  #placeOf(anchor, marks, line) {
    const key = keyOf(anchor);
    this.#lines.set(key, (this.#lines.get(key) ?? new Set()).add(line));
    const mark = marks.get(key);
    if (!mark || key === line) return null;
    const box = uprightOf(mark, this.#measure);
    const turn = rotationOf(mark);
    const point = turned([box.x0 + ((box.x1 - box.x0) * anchor.x) / 1000, box.y0 + ((box.y1 - box.y0) * anchor.y) / 1000], middleOf(box), turn);
    return { point, box, turn };
  }
}

/** @param {Shown | undefined} line @param {(key: string) => boolean} isLeft whether it is to be tied to that no more @returns {Body[]} */
function untied(line, isLeft) {
  if (!line?.features || line.operation.kind !== "shape") return [];
  const { operation: { site, seq, x0, y0, x1, y1 }, features: { start, end, points } } = line;
  const ends = (start && isLeft(keyOf(start)) ? 1 : 0) + (end && isLeft(keyOf(end)) ? 2 : 0);
  if (!ends) return [];
  const targets = [{ site, seq }];
  return [
    points ? { kind: "reshape", targets, points, pressures: null } : { kind: "resize", targets: [{ site, seq, box: [x0, y0, x1, y1] }] },
    { kind: "bind", targets, ends, anchor: null },
  ];
}

/** The box of a mark before it was turned, without what lies outside of it. @param {Shown} shown @param {import("./text_layout.js").Measure} measure @returns {Box} */
export function uprightOf(shown, measure) {
  const { operation, dx, dy } = shown;
  if (operation.kind === "shape") return boxBetween(operation.x0 + dx, operation.y0 + dy, operation.x1 + dx, operation.y1 + dy);
  return boxOf({ ...shown, features: null }, measure);
}

/** Where the way from a place in a mark leaves it. One that ends within goes to the place itself. @param {Place} place @param {Point} towards */
function edgeOf({ point, box, turn }, towards) {
  const middle = middleOf(box);
  const outer = grown(box, GAP);
  const [[fromX, fromY], [toX, toY]] = [turned(point, middle, -turn), turned(towards, middle, -turn)];
  let part = 1;
  for (const [from, to, low, high] of /** @type {const} */ ([[fromX, toX, outer.x0, outer.x1], [fromY, toY, outer.y0, outer.y1]])) {
    if (to > high) part = Math.min(part, (high - from) / (to - from));
    else if (to < low) part = Math.min(part, (low - from) / (to - from));
  }
  if (part === 1) return point;
  return turned([fromX + part * (toX - fromX), fromY + part * (toY - fromY)], middle, turn);
}
