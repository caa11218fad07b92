// Flattens SVG path data (SVG 2, chapter 9) into lists of points.

import { svg } from "../../../assets/dom.js";

/** @typedef {[x: number, y: number]} Point */

const CURVE_STEPS = 10;
const ARC_STEPS = 24;
const ARGUMENTS = /** @type {Record<string, number>} */ ({ m: 2, l: 2, h: 1, v: 1, c: 6, s: 4, q: 4, t: 2, a: 7 });
const NUMBER = /[\s,]*([-+]?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?)/iy;
/** The flags of an arc need no separator. */
const FLAG = /[\s,]*([01])/y;

/** @param {string} data @returns {Generator<[command: string, values: number[]]>} */
function* commandsOf(data) {
  for (let [, command = "", text = ""] of data.matchAll(/([mlhvcsqtaz])([^mlhvcsqtaz]*)/gi)) {
    const count = ARGUMENTS[command.toLowerCase()];
    if (!count) yield [command, []];
    /** @type {number[]} */
    const values = [];
    for (let at = 0; count; ) {
      const pattern = count === 7 && [3, 4].includes(values.length) ? FLAG : NUMBER;
      pattern.lastIndex = at;
      const found = pattern.exec(text);
      if (!found) break;
      at = pattern.lastIndex;
      if (values.push(Number(found[1])) < count) continue;
      yield [command, values.splice(0)];
      command = { m: "l", M: "L" }[command] ?? command;
    }
  }
}

/** A closed subpath ends with its first point. @param {string} data @returns {Point[][]} */
export function subpathsOf(data) {
  /** @type {Point[][]} */
  const subpaths = [];
  let last = { degree: 0, control: [0, 0] };
  for (const [command, values] of commandsOf(data)) {
    const kind = command.toLowerCase();
    const path = subpaths.at(-1) ?? [];
    const [x, y] = path.at(-1) ?? [0, 0];
    const [dx, dy] = kind === command ? [x, y] : [0, 0];
    /** @type {Point[]} */
    const points = [];
    for (let at = kind === "a" ? 5 : 0; at + 1 < values.length; at += 2) points.push([Number(values[at]) + dx, Number(values[at + 1]) + dy]);
    const degree = "cs".includes(kind) ? 3 : "qt".includes(kind) ? 2 : 0;
    if ("st".includes(kind)) points.unshift(last.degree === degree ? [2 * x - Number(last.control[0]), 2 * y - Number(last.control[1])] : [x, y]);
    if (kind === "m") subpaths.push(points);
    else if (kind === "z") path.push(...path.slice(0, 1));
    else if (kind === "h") path.push([Number(values[0]) + dx, y]);
    else if (kind === "v") path.push([x, Number(values[0]) + dy]);
    else if (kind === "a") path.push(...arc(`M${x} ${y}A${values.slice(0, 5)} ${points}`), ...points);
    else if (kind === "l") path.push(...points);
    else for (let step = 1; step <= CURVE_STEPS; step += 1) path.push(bezier([[x, y], ...points], step / CURVE_STEPS));
    last = { degree, control: points.at(-2) ?? [x, y] };
  }
  return subpaths.filter(({ length }) => length > 1);
}

/** De Casteljau's algorithm. @param {Point[]} points @param {number} t @returns {Point} */
function bezier(points, t) {
  if (points.length === 1) return /** @type {Point} */ (points[0]);
  return bezier(points.slice(1).map(([x, y], at) => [t * x + (1 - t) * Number(points[at]?.[0]), t * y + (1 - t) * Number(points[at]?.[1])]), t);
}

/** The inner points of an arc, measured by the browser. @param {string} d @returns {Point[]} */
function arc(d) {
  const path = /** @type {SVGPathElement} */ (svg("path", { d }));
  const length = path.getTotalLength();
  return Array.from({ length: length ? ARC_STEPS - 1 : 0 }, (_, at) => path.getPointAtLength((length * (at + 1)) / ARC_STEPS)).map(({ x, y }) => [x, y]);
}
