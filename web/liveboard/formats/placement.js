// Makes imported marks show where their file has them: fits the anchors of bound lines, and checks what lies in frames.

import { fieldsOf } from "../client/attachments.js";
import { keyOf } from "../core/operations.js";
import { Bindings, uprightOf } from "../geometry/bindings.js";
import { boxOf, grown, middleOf, rotationOf, turned, united } from "../geometry/boxes.js";
import { withContents } from "../geometry/groups.js";
import { Scene } from "../geometry/scene.js";
import { pairsOf, pointsOf } from "../geometry/shapes.js";

/** @typedef {import("../core/types.d.ts").Mark} Mark */
/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../geometry/boxes.js").Box} Box */
/** @typedef {import("../geometry/boxes.js").Point} Point */
/** @typedef {import("../geometry/text_layout.js").Measure} Measure */
/**
 * What a file says beyond a mark's settings. An end is "exact" when the file has it where it shows, and "unknown" when
 * it may be anywhere. Otherwise only its anchor counts.
 * @typedef {{frame?: string, isElbow?: boolean, start?: "exact" | "unknown", end?: "exact" | "unknown"}} Hints
 */
/** @typedef {{marks: Map<string, Shown>, bindings: Bindings, measure: Measure, lose: (what: string) => void}} Context */

const ENDS = /** @type {const} */ (["start", "end"]);
/** A line may show this far from its place in the file, in units. */
const DRIFT_MAX = 48;
/** Smaller differences come from rounding. */
const ROUNDING = 8;
/** An "unknown" end that is farther from its mark aims at the mark's middle. */
const GAP_MAX = 256;
const BACKDROP_MARGIN = 320;
const ELBOW = { key: "route", value: JSON.stringify({ route: "elbow" }) };

/**
 * Changes the `set` of bound lines in place.
 * @param {Mark[]} bodies checked @param {Map<unknown, Hints>} hints by the `set` of a mark
 * @param {Measure} measure @param {Context["lose"]} lose
 */
export function fitToFile(bodies, hints, measure, lose) {
  const shown = shownAll(bodies);
  const marks = new Map(shown.map((each) => [keyOf(each.operation), each]));
  const context = { marks, bindings: new Bindings(measure), measure, lose };
  const scene = new Scene(measure);
  const hasFrames = bodies.some(({ set }) => set?.frame);
  bodies.forEach(({ set }, at) => {
    const mark = /** @type {Shown} */ (shown[at]);
    if (set && mark.operation.kind === "shape") fitLine(mark, set, hints.get(set) ?? {}, context);
    if (hasFrames) scene.put(keyOf(mark.operation), mark);
  });
  const contents = new Map(
    bodies.flatMap(({ id, set }, at) =>
      set?.frame ? [[id, withContents(scene, [keyOf({ site: "", seq: at + 1 })])]] : [],
    ),
  );
  bodies.forEach(({ set }, at) => {
    const frame = hints.get(set)?.frame;
    if (frame && contents.get(frame)?.has(keyOf({ site: "", seq: at + 1 })) === false) {
      lose("membership of objects that stick out of their frames");
    }
  });
}

/**
 * A board has no background colour, and light text needs its dark one. This rectangle lies beneath all other marks.
 * @param {Mark[]} bodies at least one @param {number} color @param {Measure} measure
 */
export function backdropOf(bodies, color, measure) {
  const box = boxOfNew(bodies, measure);
  const sides = Object.entries(grown(box, BACKDROP_MARGIN)).map(([side, at]) => [side, Math.round(at)]);
  const style = { color, size: 1, opacity: 100, fill: color + 1, set: { locked: 1, rank: -1 } };
  return { kind: "shape", form: "rectangle", ...style, ...Object.fromEntries(sides) };
}

/** The box that marks will have. @param {Mark[]} bodies at least one @param {Measure} measure */
export const boxOfNew = (bodies, measure) =>
  /** @type {Box} */ (united(bodies.map((body) => boxOf(shownOf(body, 1, new Map()), measure))));

/** Marks as they will show, before bound lines follow their marks. @param {Mark[]} bodies */
export function shownAll(bodies) {
  const ids = new Map(bodies.map(({ id }, at) => [id, { site: "", seq: at + 1 }]));
  return bodies.map((body, at) => shownOf(body, at + 1, ids));
}

/** A mark as it will show. @param {Mark} body @param {number} seq @param {Map<unknown, object>} ids @returns {Shown} */
function shownOf({ set = {}, ...mark }, seq, ids) {
  const { words = "", points = null, attachments = [], start, end, ...values } = set;
  const [from, to] = [start, end].map((anchor) =>
    anchor && ids.has(anchor.of) ? { ...ids.get(anchor.of), x: anchor.x, y: anchor.y } : null,
  );
  const said = attachments.map((each) => ({ ...each, site: "" }));
  const features = { by: {}, words, points, start: from, end: to, said, values };
  const ends = points && { x0: points[0], y0: points[1], x1: points.at(-2), y1: points.at(-1) };
  const operation = { ...mark, ...ends, site: "", seq, lamport: seq };
  return /** @type {any} */ ({ fill: null, ...mark, operation, dx: 0, dy: 0, removed: [], features });
}

/** @param {Shown} line @param {NonNullable<Mark["set"]>} set @param {Hints} hints @param {Context} context */
function fitLine(line, set, hints, context) {
  const features = /** @type {any} */ (line.features);
  const { marks, bindings, measure, lose } = context;
  const route = pairsOf(pointsOf(line));
  const given = { start: features.start, end: features.end };
  const ends = ENDS.filter((name) => hints[name] && features[name]);
  const from = (/** @type {string} */ name, points = route) => (name === "start" ? points : points.toReversed());
  const drawn = () => pairsOf(pointsOf(bindings.look(line, marks)));
  const attach = (/** @type {{key: string, value: string}} */ attachment) => {
    set.attachments = [...(set.attachments ?? []).filter(({ key }) => key !== attachment.key), attachment];
  };
  for (const name of ends) {
    const target = /** @type {Shown} */ (marks.get(keyOf(features[name])));
    features[name] = { ...given[name], ...anchorOn(from(name), given[name], target, measure, hints[name] === "exact") };
  }
  if (hints.isElbow) {
    features.said.push({ ...ELBOW, site: "" });
    // The board routes an elbow line by itself. Where its route is another, the file's bends stay as they are.
    if (!ends.length || isSameRoute(drawn(), route)) {
      for (const name of ends) set[name] = { of: String(set[name]?.of), x: features[name].x, y: features[name].y };
      return attach(ELBOW);
    }
    features.said.pop();
  }
  /** @type {Record<string, number[]>} */
  const gaps = {};
  const shows = ends.length ? drawn() : route;
  for (const name of ends) {
    const { along, aside } = offsetOf(from(name), /** @type {Point} */ (from(name, shows)[0]));
    const { x, y } = features[name];
    if (hints[name] === "unknown" && !(aside <= DRIFT_MAX && Math.abs(along) <= GAP_MAX)) continue;
    if (aside > DRIFT_MAX) {
      delete set[name];
      lose("connections of arrows that point past their shapes");
      continue;
    }
    set[name] = { of: String(set[name]?.of), x, y };
    if (Math.abs(along) > ROUNDING / 2) gaps[name] = [x, y, Math.round(along)];
  }
  const style = fieldsOf(set.attachments?.find(({ key }) => key === "style")?.value);
  // With `gaps`, even none, a line keeps its right angles when its marks move.
  if (Object.keys(gaps).length || hints.isElbow) attach({ key: "style", value: JSON.stringify({ ...style, gaps }) });
}

/** How far a route starts behind a point, and beside it. @param {Point[]} route @param {Point} point */
function offsetOf(route, [drawnX, drawnY]) {
  const [x, y] = route[0] ?? [0, 0];
  const [nextX, nextY] = route.find((bend) => Math.hypot(bend[0] - x, bend[1] - y) > ROUNDING) ?? [x, y];
  const [along, aside] = turned([x - drawnX, y - drawnY], [0, 0], -Math.atan2(nextY - y, nextX - x));
  return { along, aside: Math.abs(aside) };
}

/** @param {Point[]} one @param {Point[]} other */
const isSameRoute = (one, other) =>
  one.length === other.length &&
  one.every(([x, y], at) => Math.hypot(x - Number(other[at]?.[0]), y - Number(other[at]?.[1])) <= DRIFT_MAX);

/**
 * The place in a mark that the start of a route aims at, in thousandths of its box: the given one if that is in line,
 * else the one nearest to the middle.
 * @param {Point[]} route @param {{x: number, y: number}} given @param {Shown} target @param {Measure} measure
 * @param {boolean} isExact otherwise a route that bends within the box keeps the given place
 */
function anchorOn(route, given, target, measure, isExact) {
  const box = uprightOf(target, measure);
  const [[middleX, middleY], width, height] = [middleOf(box), box.x1 - box.x0 || 1, box.y1 - box.y0 || 1];
  // In these coordinates the box reaches from -0.5 to 0.5.
  const [[x, y] = [0, 0], ...bends] = route.map((point) => {
    const [uprightX, uprightY] = turned(point, [middleX, middleY], -rotationOf(target));
    return /** @type {Point} */ ([(uprightX - middleX) / width, (uprightY - middleY) / height]);
  });
  const outside = bends.find(([bendX, bendY]) => Math.max(Math.abs(bendX), Math.abs(bendY)) > 0.5);
  if (!isExact && outside !== bends[0]) return given;
  const [nextX, nextY] = outside ?? bends[0] ?? [x, y];
  const [dx, dy] = [x - nextX, y - nextY];
  const aside = ((given.x / 1000 - 0.5 - x) * dy - (given.y / 1000 - 0.5 - y) * dx) * width * height;
  if (!(Math.abs(aside) > ROUNDING * Math.hypot(dx * width, dy * height))) return given;
  let along = Math.max(-(x * dx + y * dy) / (dx * dx + dy * dy), 0);
  for (const [start, step] of /** @type {Point[]} */ ([
    [x, dx],
    [y, dy],
  ])) {
    const sides = [(-0.5 - start) / step, (0.5 - start) / step];
    if (step) along = Math.min(Math.max(along, Math.min(...sides)), Math.max(...sides));
  }
  return { x: thousandths(x + along * dx + 0.5), y: thousandths(y + along * dy + 0.5) };
}

/** @param {number} share of a box */
export const thousandths = (share) => Math.min(Math.max(Math.round(1000 * share), 0), 1000);
