// Makes bound lines end at the outlines of their marks, or at a place inside them.

import { extraStyle } from "../client/attachments.js";
import { keyOf } from "../core/operations.js";
import { boxAround, boxBetween, boxOf, cornersOf, grown, meets, middleOf, turned, rotationOf } from "./boxes.js";
import { elbowOf, isElbow, isRightAngled, routeFieldsOf } from "./elbows.js";
import { boxOfPoints, isOpenLine, isPolygon, pairsOf, pointsOf } from "./shapes.js";

/** @typedef {import("../core/types.d.ts").Anchor} Anchor */
/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("./boxes.js").Box} Box */
/** @typedef {import("./boxes.js").Point} Point */
/** @typedef {{get: (key: string) => Shown | undefined}} Marks */
/** Where a line is tied: the place, and the mark's box before it was turned. @typedef {{point: Point, box: Box, turn: number, mark: Shown}} Place */

/** Between the end of a line and what it is tied to, in units. */
const GAP = 24;
/** @type {Point[]} */
const SIDES = [[1, 0], [0, 1], [-1, 0], [0, -1]];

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

  /** Those of the marks that a line outside of them may be tied to. @param {Shown[]} marks */
  anchorsOfOthers(marks) {
    const keys = new Set(marks.map(({ operation }) => keyOf(operation)));
    return marks.filter(({ operation }) => [...(this.#lines.get(keyOf(operation)) ?? [])].some((line) => !keys.has(line)));
  }

  /** A mark as it is to be drawn. @template {Shown | undefined} T @param {T} shown @param {Marks} marks @returns {T} */
  look(shown, marks) {
    if (!shown?.features || shown.operation.kind !== "shape") return shown;
    const { operation, features, dx, dy } = shown;
    const places = [features.start, features.end].map((anchor) => anchor && this.#placeOf(anchor, marks, keyOf(operation)));
    if (isElbow(shown) && isOpenLine(shown)) return /** @type {T} */ (elbowed(shown, places));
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
      const [[x, y], [oldX, oldY]] = [endOf(shown, at, place, /** @type {Point} */ (towards[at])), pointAt(at * last)];
      return [x - oldX, y - oldY];
    });
    // Each bend follows the end that is nearer, so a curve stays smooth.
    // An imported line with right angles keeps them: only the bend next to an end follows it.
    const own = [...points];
    const isSquare = last > 2 && extraStyle(shown).gaps && isRightAngled(bends);
    points.forEach((value, at) => {
      const [axis, share] = [at % 2, (at - (at % 2)) / (last || 1)];
      const isLevel = (/** @type {number} */ tip) => Number(Math.abs(at - axis - tip) <= 2 && value === own[tip + axis]);
      const [first, second] = isSquare ? [isLevel(0), isLevel(last)] : [1 - share, share];
      points[at] = Math.round(value + first * Number(start[axis]) + second * Number(end[axis]));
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

/**
 * Where a tied end stops. An imported line keeps its file's gap, `[x, y, units]`, until that end is tied to another place.
 * @param {Shown} line @param {number} at 0 for the start @param {Place} place @param {Point} towards @returns {Point}
 */
function endOf(line, at, place, towards) {
  const name = at ? "end" : "start";
  if (endsInside(line, name)) return place.point;
  const [x, y] = edgeOf(place, towards);
  const [gap, anchor] = [Object(extraStyle(line).gaps)[name], line.features?.[name]];
  const [dx, dy] = [towards[0] - place.point[0], towards[1] - place.point[1]];
  if (!Number.isSafeInteger(gap?.[2]) || gap[0] !== anchor?.x || gap[1] !== anchor?.y || !(dx || dy)) return [x, y];
  const share = Math.min(gap[2], Math.hypot(towards[0] - x, towards[1] - y)) / Math.hypot(dx, dy);
  return [x + share * dx, y + share * dy];
}

/** Whether a tied end goes all the way to its place. That holds until the end is tied to another place. @param {Shown} line @param {"start" | "end"} name */
export function endsInside(line, name) {
  const anchor = line.features?.[name];
  const place = Object(routeFieldsOf(line).inside)[name];
  return Boolean(anchor && place?.[0] === anchor.x && place[1] === anchor.y);
}

/** A line on its right-angled route. One that is tied to nothing keeps the route it has. @param {Shown} line @param {(Place | null)[]} places @returns {Shown} */
function elbowed(line, places) {
  const { operation, features, dx, dy } = line;
  const own = pairsOf(pointsOf(line));
  if (!features || operation.kind !== "shape" || (!places.some(Boolean) && isRightAngled(own))) return line;
  /** @param {"start" | "end"} name @param {Place | null | undefined} place @param {Point} [stored] @returns {import("./elbows.js").End} */
  const tipOf = (name, place, stored = [0, 0]) => {
    if (place && !endsInside(line, name)) return portsOf(place);
    const [x, y] = place?.point ?? [stored[0] + dx, stored[1] + dy];
    return { box: null, ports: [{ point: [Math.round(x), Math.round(y)], side: [0, 0] }] };
  };
  const points = elbowOf(tipOf("start", places[0], own[0]), tipOf("end", places[1], own.at(-1))).flatMap(([x, y]) => [x - dx, y - dy]);
  const [x0 = 0, y0 = 0, x1 = 0, y1 = 0] = [...points.slice(0, 2), ...points.slice(-2)];
  return { ...line, operation: { ...operation, x0, y0, x1, y1 }, features: { ...features, points } };
}

/** An elbow leaves on the side of its place; from the middle, on any side. @param {Place} place @returns {import("./elbows.js").End} */
function portsOf(place) {
  const { point: [x, y], turn } = place;
  const box = boxAround(cornersOf(place.box, turn));
  const [width, height] = [box.x1 - box.x0 + 4 * GAP, box.y1 - box.y0 + 4 * GAP];
  const [middleX, middleY] = middleOf(box);
  const leans = SIDES.map(([across, down]) => (across * (x - middleX)) / (box.x1 - box.x0 || 1) + (down * (y - middleY)) / (box.y1 - box.y0 || 1));
  const ports = SIDES.filter((_, at) => Number(leans[at]) > Math.max(...leans) - 0.01).map((side) => {
    const [edgeX, edgeY] = edgeOf(place, [x + side[0] * width, y + side[1] * height]);
    return { side, point: /** @type {Point} */ ([Math.round(side[0] ? edgeX : x), Math.round(side[0] ? y : edgeY)]) };
  });
  return { box, ports };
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

/** A polygon just outside a mark. @param {Shown} mark @param {Box} box @param {number} [gap] @returns {Point[]} */
export function outlineOf(mark, box, gap = GAP) {
  const { x0, y0, x1, y1 } = grown(box, gap);
  const [x, y] = middleOf(box);
  if (isPolygon(mark)) return pairsOf(pointsOf(mark)).map(([px, py]) => [x + ((px + mark.dx - x) * (x1 - x)) / (box.x1 - x), y + ((py + mark.dy - y) * (y1 - y)) / (box.y1 - y)]);
  if (mark.operation.kind !== "shape" || mark.operation.form !== "ellipse") return [[x0, y0], [x1, y0], [x1, y1], [x0, y1]];
  return Array.from({ length: 64 }, (_, at) => [x + (x1 - x) * Math.cos((at * Math.PI) / 32), y + (y1 - y) * Math.sin((at * Math.PI) / 32)]);
}
