// <spark-line label="…" unit="…">: the last values of one figure, drawn, and as a table for those who do not see it.

import { html, svg } from "../dom.js";
import { figure } from "../format.js";

const WIDTH = 120;
const HEIGHT = 28;
const INSET = 3;
const POINTS_MAX = 120;
const ROWS_MAX = 12;

export class SparkLine extends HTMLElement {
  /** @type {number[]} */
  #values = [];
  #line = svg("polyline", { class: "spark-path" });
  #last = svg("circle", { class: "spark-last", r: 2.2 });
  #table = html("table", { class: "visually-hidden" });

  connectedCallback() {
    const frame = { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", "aria-hidden": "true" };
    this.replaceChildren(svg("svg", frame, this.#line, this.#last), this.#table);
    this.#draw();
  }

  /** @param {number} value the newest; the oldest leaves when there are too many */
  push(value) {
    if (!Number.isFinite(value)) return;
    this.#values.push(value);
    if (this.#values.length > POINTS_MAX) this.#values.shift();
    this.#draw();
  }

  #draw() {
    // The scale runs from zero at the foot to the largest value at the head.
    const rise = (HEIGHT - 2 * INSET) / Math.max(...this.#values, Number.EPSILON);
    const step = (WIDTH - 2 * INSET) / Math.max(1, this.#values.length - 1);
    const points = this.#values.map((value, place) => [INSET + place * step, HEIGHT - INSET - Math.max(0, value) * rise]);
    const last = points.at(-1);
    this.#line.setAttribute("points", points.join(" "));
    this.#last.setAttribute("visibility", last === undefined ? "hidden" : "visible");
    if (last !== undefined) {
      this.#last.setAttribute("cx", String(last[0]));
      this.#last.setAttribute("cy", String(last[1]));
    }
    const unit = this.getAttribute("unit") ?? "";
    const rows = this.#values.slice(-ROWS_MAX).reverse();
    this.#table.replaceChildren(
      html("caption", {}, `${this.getAttribute("label") ?? "values"}, newest first`),
      ...rows.map((value) => html("tr", {}, html("td", {}, `${figure(value)} ${unit}`.trim()))),
    );
  }
}

customElements.define("spark-line", SparkLine);
