// <percentile-strip columns="p50 p99">: p50, p90, p99 and the worst of several groups on one scale, or some of these, as a
// table that is also a picture.

import { html, svg } from "../dom.js";
import { span } from "../format.js";

const WIDTH = 200;
const COLUMNS = /** @type {const} */ ([
  ["p50_ms", "p50"],
  ["p90_ms", "p90"],
  ["p99_ms", "p99"],
  ["max_ms", "max"],
]);

/**
 * @typedef {object} PercentileRow
 * @property {string} label
 * @property {"alive" | "quiet"} tone
 * @property {Partial<Record<"p50_ms" | "p90_ms" | "p99_ms" | "max_ms", number | null>> | null} [percentiles]
 */

export class PercentileStrip extends HTMLElement {
  get #columns() {
    const wanted = this.getAttribute("columns")?.split(" ");
    return wanted === undefined ? COLUMNS : COLUMNS.filter(([, name]) => wanted.includes(name));
  }

  /** @param {PercentileRow[]} rows */
  set rows(rows) {
    const top = Math.max(...rows.map((row) => row.percentiles?.max_ms ?? row.percentiles?.p99_ms ?? 0), 0);
    const scale = html(top > 0 ? "th" : "td", { class: "percentile-scale" }, top > 0 ? `0 – ${span(top)}` : "no data yet");
    const head = html("tr", {}, html("td"), scale);
    for (const [, name] of this.#columns) head.append(html("th", { class: "number" }, name));
    this.replaceChildren(html("table", { class: "percentiles" }, head, ...rows.map((row) => this.#row(row, top))));
  }

  /**
   * @param {PercentileRow} row
   * @param {number} top
   */
  #row(row, top) {
    const picture = html("td", { class: "percentile-picture" }, strip(row, top));
    const line = html("tr", { "data-tone": row.tone }, html("th", { scope: "row" }, row.label), picture);
    for (const [key] of this.#columns) line.append(html("td", { class: "number" }, span(row.percentiles?.[key])));
    return line;
  }
}

/**
 * @param {PercentileRow} row
 * @param {number} top
 * @returns {SVGElement}
 */
function strip(row, top) {
  const picture = svg("svg", { viewBox: `0 0 ${WIDTH} 16`, preserveAspectRatio: "none", "aria-hidden": "true" });
  /** @param {number | null | undefined} value */
  const x = (value) => (top > 0 && typeof value === "number" ? (value / top) * (WIDTH - 4) + 2 : null);
  picture.append(svg("line", { x1: 0, x2: WIDTH, y1: 8, y2: 8, class: "strip-base" }));
  const [p50, p99] = [x(row.percentiles?.p50_ms), x(row.percentiles?.p99_ms)];
  if (p50 !== null && p99 !== null) {
    picture.append(svg("line", { x1: p50, x2: p99, y1: 8, y2: 8, class: "strip-range" }));
  }
  for (const [key] of COLUMNS) {
    const place = x(row.percentiles?.[key]);
    if (place !== null) picture.append(svg("line", { x1: place, x2: place, y1: 2, y2: 14, class: `strip-tick strip-${key}` }));
  }
  return picture;
}

customElements.define("percentile-strip", PercentileStrip);
