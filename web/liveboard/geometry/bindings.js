// Makes bound lines end at the outlines of their marks.

import { keyOf } from "../core/operations.js";
import { boxBetween, boxOf, grown, meets, middleOf, turned, rotationOf } from "./boxes.js";
import { boxOfPoints, isPolygon, pairsOf, pointsOf } from "./shapes.js";

/** @typedef {import("../core/types.d.ts").Anchor} Anchor */
/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("./boxes.js").Box} Box */
/** @typedef {import("./boxes.js").Point} Point */
/** @typedef {{get: (key: string) => Shown | undefined}} Marks */
/** Where a line is tied: the place, and the mark's box before it was turned. @typedef {{point: Point, box: Box, turn: number, mark: Shown}} Place */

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

  /** The keys of the lines that were ever tied. */
  get lines() {
    return [...this.#lines.values()].flatMap((lines) => [...lines]);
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
    const bends = pairsOf(points).map((_, at) => pointAt(2 * at));
    // A straight line goes from one mark to the other. A bent line leaves towards its first bend outside the mark.
    const towards = last > 2 ? [bendOutside(places[0], bends), bendOutside(places[1], bends.toReversed())] : [places[1]?.point ?? pointAt(last), places[0]?.point ?? pointAt(0)];
    const [start = [0, 0], end = [0, 0]] = places.map((place, at) => {
      if (!place) return undefined;
      const [[x, y], [oldX, oldY]] = [edgeOf(place, /** @type {Point} */ (towards[at])), pointAt(at * last)];
      return [x - oldX, y - oldY];
    });
    // Each bend follows the end that is nearer, so a curve stays smooth.
    points.forEach((value, at) => {
      const share = (at - (at % 2)) / (last || 1);
      points[at] = Math.round(value + (1 - share) * Number(start[at % 2]) + share * Number(end[at % 2]));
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
    return { point, box, turn, mark };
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
  const { x0, y0, x1, y1 } = boxOfPoints(pointsOf(shown));
  if (operation.kind === "shape") return boxBetween(x0 + dx, y0 + dy, x1 + dx, y1 + dy);
  return boxOf({ ...shown, features: null }, measure);
}

/** Where the way from a place in a mark leaves it. One that ends within goes to the place itself. @param {Place} place @param {Point} towards */
function edgeOf({ point, box, turn, mark }, towards) {
  const middle = middleOf(box);
  const [[x, y], [toX, toY]] = [turned(point, middle, -turn), turned(towards, middle, -turn)];
  const [dx, dy] = [toX - x, toY - y];
  const corners = outlineOf(mark, box);
  let last = 0;
  corners.forEach(([x0, y0], at) => {
    const [x1, y1] = /** @type {Point} */ (corners.at(at - 1));
    const cross = dx * (y1 - y0) - dy * (x1 - x0);
    const [onLine, onSide] = [((x0 - x) * (y1 - y0) - (y0 - y) * (x1 - x0)) / cross, ((x0 - x) * dy - (y0 - y) * dx) / cross];
    if (Math.abs(onSide - 0.5) < 0.5001 && onLine < 1) last = Math.max(last, onLine);
  });
  return turned([x + last * dx, y + last * dy], middle, turn);
}

/** @param {Place | null | undefined} place @param {Point[]} bends */
const bendOutside = (place, bends) => bends.find(([x, y], at) => at && place && !meets(grown(place.box, GAP), boxBetween(x, y, x, y))) ?? bends[1];

/** A polygon just outside a mark. @param {Shown} mark @param {Box} box @returns {Point[]} */
function outlineOf(mark, box) {
  const { x0, y0, x1, y1 } = grown(box, GAP);
  const [x, y] = middleOf(box);
  if (isPolygon(mark)) return pairsOf(pointsOf(mark)).map(([px, py]) => [x + ((px + mark.dx - x) * (x1 - x)) / (box.x1 - x), y + ((py + mark.dy - y) * (y1 - y)) / (box.y1 - y)]);
  if (mark.operation.kind !== "shape" || mark.operation.form !== "ellipse") return [[x0, y0], [x1, y0], [x1, y1], [x0, y1]];
  return Array.from({ length: 64 }, (_, at) => [x + (x1 - x) * Math.cos((at * Math.PI) / 32), y + (y1 - y) * Math.sin((at * Math.PI) / 32)]);
}
