// The rows at the end of the lanes: each target with its breaker as a gate, and how both stand, in words.

import { html, svg, writeIn } from "../../assets/dom.js";
import { count } from "../../assets/format.js";
import { breakerWords, seconds } from "../words.js";

/** More lanes than this cannot be told apart. */
export const LANES_MAX = 8;

/** @typedef {import("../status.js").Target} Target */

/**
 * Those that get a lane: in the order given, and with too many the busiest.
 * @param {readonly Target[]} targets
 * @returns {Target[]}
 */
export function chosen(targets) {
  if (targets.length <= LANES_MAX) return [...targets];
  const busiest = new Set([...targets].sort((a, b) => b.requests - a.requests).slice(0, LANES_MAX));
  return targets.filter((target) => busiest.has(target));
}

export class TargetList {
  #list;
  #onRows;
  /** @type {Map<string, HTMLElement>} */
  #rows = new Map();

  /**
   * @param {HTMLElement} list
   * @param {(rows: {id: string, element: HTMLElement}[]) => void} onRows when rows come or go
   */
  constructor(list, onRows) {
    this.#list = list;
    this.#onRows = onRows;
    for (const row of list.querySelectorAll("[data-target]")) {
      if (row instanceof HTMLElement) this.#rows.set(row.dataset.target ?? "", row);
    }
    this.#tell();
  }

  /** @param {readonly Target[]} targets */
  show(targets) {
    const shown = chosen(targets);
    const ids = shown.map(({ id }) => id);
    if (ids.join("\n") !== [...this.#rows.keys()].join("\n")) {
      const before = this.#rows;
      this.#rows = new Map(shown.map((target) => [target.id, before.get(target.id) ?? rowOf(target)]));
      this.#list.replaceChildren(...this.#rows.values());
      this.#tell();
    }
    for (const target of shown) update(/** @type {HTMLElement} */ (this.#rows.get(target.id)), target);
  }

  #tell() {
    this.#onRows([...this.#rows].map(([id, element]) => ({ id, element })));
  }
}

/**
 * @param {HTMLElement} row
 * @param {Target} target
 */
function update(row, target) {
  row.dataset.breaker = target.breaker;
  const words = [breakerWords(target), ...(target.in_flight > 0 ? [`${count(target.in_flight)} under way`] : [])];
  writeIn(row, "[data-words]", words.join(" · "));
  const fault = row.querySelector("[data-fault]");
  if (!(fault instanceof HTMLElement)) return;
  fault.hidden = target.fault === "";
  if (target.fault !== "") writeIn(row, "[data-fault]", `told to fail: ${target.fault.replaceAll("_", " ")}, ${seconds(target.fault_for_s * 1000)} left`);
}

/**
 * @param {Target} target
 * @returns {HTMLElement}
 */
function rowOf(target) {
  const name = html("p", { class: "target-name" }, html("b", {}, target.provider), " ", html("span", {}, target.model));
  if (target.simulated) name.append(" ", html("i", { class: "chip" }, "simulated"));
  const state = html("p", { class: "target-state", "data-words": true });
  const fault = html("p", { class: "target-fault", "data-fault": true });
  const words = html("div", { class: "target-words" }, name, state, fault);
  return html("li", { class: "target", "data-target": target.id }, gate(), words);
}

/** A switch in the lane: its lever lies in it while the breaker is closed. */
function gate() {
  const lever = svg("path", { class: "gate-lever", d: "M8 20H40" });
  const contacts = [8, 40].map((cx) => svg("circle", { cx, cy: 20, r: 3 }));
  return svg("svg", { class: "gate", viewBox: "0 0 48 40", "aria-hidden": "true" }, lever, ...contacts);
}
