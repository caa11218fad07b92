// An election over time. The reader delays the deciding vote, and the host runs the real nodes again.

import { one, svg } from "/assets/dom.js";
import { followChoices } from "/writing/figures/choices.js";

/** The top of each node's lane and its height, in pixels, as in the article's template. */
const [LANES, HEIGHT] = [[0, 22, 126], 24];

/** @param {import("/writing/figures/figure.js").Figure} figure */
export default async function (figure) {
  followChoices(figure, "/api/raft/figures/vote", (run) => {
    /** @param {number} ms */
    const x = (ms) => `${(100 * ms) / run.end_ms}%`;
    one("[data-drawing]", SVGGElement, figure.root).replaceChildren(
      ...run.roles.map((/** @type {any} */ role) => span(role, x)),
      ...run.messages.flatMap((/** @type {any} */ message) => flight(message, x)),
    );
    return `${run.delay_ms} ms`;
  });
}

/**
 * @param {{node: number, role: string, term: number, from_ms: number, to_ms: number}} role
 * @param {(ms: number) => string} x
 */
function span({ node, role, term, from_ms, to_ms }, x) {
  const place = { class: role, x: x(from_ms), y: `${LANES[node]}`, width: x(to_ms - from_ms), height: `${HEIGHT}` };
  const label = to_ms - from_ms >= 110 ? `${role} t${term}` : to_ms - from_ms >= 24 ? `t${term}` : "";
  return svg("svg", place, svg("rect", { width: "100%", height: "100%" }), svg("text", { x: "50%", y: "16" }, label));
}

/**
 * @param {{kind: string, from: number, to: number, from_ms: number, to_ms: number}} message
 * @param {(ms: number) => string} x
 */
function flight({ kind, from, to, from_ms, to_ms }, x) {
  /** @param {number} node */
  const edge = (node) => `${(LANES[node] ?? 0) + (node === 1 ? HEIGHT : 0)}`;
  return [
    svg("line", { class: kind, x1: x(from_ms), y1: edge(from), x2: x(to_ms), y2: edge(to) }),
    svg("circle", { class: kind, cx: x(to_ms), cy: edge(to), r: "3" }),
  ];
}
