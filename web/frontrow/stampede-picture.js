// <stampede-picture>: buyers pass Redis and then Postgres, replayed slowly from a run's timeline. It needs picture.css.

import { unwatchTheme, watchTheme } from "/assets/canvas.js";
import { button, html, write } from "/assets/dom.js";
import { count, counted, span } from "/assets/format.js";
import { buyersPerDot, fatesOf } from "./crowd.js";
import { Painter } from "./painter.js";
import { cleaned, sampleAt, slowdown, slowdownWords } from "./timeline.js";

const SCRUB_STEPS = 1000;
/** A dot's way from one place to the next takes at most this share of the run. */
const WALK = 0.22;
/** A shorter run is only replayed. Shown live too, it would flicker. */
const LIVE_AFTER_MS = 1000;
/** The two walls, and what each fault does to them. @type {[string, Record<string, string>][]} */
const WALLS = [
  ["Redis", { "redis-dead": "killed", "redis-kill": "killed", "redis-empty": "killed", "redis-flush": "emptied", "redis-pause": "paused", "redis-cut": "cut off" }],
  ["Postgres", { "postgres-kill": "killed", "postgres-cut": "cut off", "claims-end": "cut off" }],
];

export class StampedePicture extends HTMLElement {
  #canvas = html("canvas", { role: "img", class: "crowd" });
  #painter = new Painter(this.#canvas);
  #columns = { buyers: column("waiting"), walls: [column("stopped_at_redis", "wall"), column("stopped_at_postgres", "wall")], seats: column("booked") };
  #scrubber = html("input", { type: "range", min: 0, max: SCRUB_STEPS, "aria-label": "Moment of the run" });
  #clock = html("b");
  #pace = html("span", { class: "pace" });
  /** A result document, or as much of it as is known. @type {any} */
  #run = {};
  #points = cleaned([], 0);
  /** @type {ReturnType<typeof wallsOf>} */
  #walls = [];
  #elapsed_ms = 0;
  #t_ms = 0;
  #frame = 0;
  #repaint = () => {
    this.#painter.measure();
    this.#painter.draw(this.#t_ms);
  };
  #resizes = new ResizeObserver(this.#repaint);

  connectedCallback() {
    if (!this.contains(this.#canvas)) this.#build();
    this.#resizes.observe(this.#canvas);
    watchTheme(this.#repaint);
  }

  disconnectedCallback() {
    this.#resizes.disconnect();
    cancelAnimationFrame(this.#frame);
    unwatchTheme(this.#repaint);
  }

  /**
   * The crowd before the start.
   * @param {number} buyers
   * @param {number} seats
   */
  gather(buyers, seats) {
    this.#set({ buyers, seats });
    this.#show(0);
    this.#canvas.ariaLabel = `${counted(buyers, "buyer")} must pass Redis and then Postgres to reach ${counted(seats, "seat")}.`;
  }

  /** @param {any[]} timeline the progress of a run that is under way */
  follow(timeline) {
    const { t_ms, faults } = timeline.at(-1);
    if (t_ms < LIVE_AFTER_MS) return;
    this.#set({ ...this.#run, timeline, faults });
    this.#show(this.#end_ms);
  }

  /**
   * A finished run.
   * @param {any} run a result document
   * @param {{play: boolean}} options
   */
  show(run, { play }) {
    this.#set(run);
    this.#canvas.ariaLabel = layerWords(run);
    if (play && !matchMedia("(prefers-reduced-motion: reduce)").matches) this.#play();
    else this.#show(this.#end_ms);
  }

  get #begin_ms() {
    return -WALK * this.#elapsed_ms;
  }

  get #end_ms() {
    return (1 + 2 * WALK) * this.#elapsed_ms;
  }

  /** @param {any} run */
  #set(run) {
    cancelAnimationFrame(this.#frame);
    this.#run = run;
    this.#points = cleaned(run.timeline, run.buyers);
    this.#elapsed_ms = this.#points.at(-1)?.t_ms ?? 0;
    this.#walls = wallsOf(run);
    const struck_ms = this.#walls.map((wall) => wall.struck_ms);
    this.#painter.set({ fates: fatesOf(this.#points, run.buyers), seats: run.seats, walk_ms: WALK * this.#elapsed_ms, struck_ms });
    this.toggleAttribute("data-replayable", run.elapsed_ms > 0 && this.#elapsed_ms > 0);
    write(this.#pace, slowdownWords(slowdown(this.#elapsed_ms)));
  }

  #play() {
    cancelAnimationFrame(this.#frame);
    const began = performance.now();
    const step = (/** @type {number} */ now) => {
      const t_ms = this.#begin_ms + (now - began) / slowdown(this.#elapsed_ms);
      this.#show(Math.min(t_ms, this.#end_ms));
      if (t_ms < this.#end_ms) this.#frame = requestAnimationFrame(step);
    };
    step(began);
  }

  /** @param {number} t_ms */
  #show(t_ms) {
    this.#t_ms = t_ms;
    this.#painter.draw(t_ms);
    const at_ms = Math.min(Math.max(t_ms, 0), this.#elapsed_ms);
    const now = sampleAt(this.#points, at_ms);
    this.#scrubber.valueAsNumber = Math.round(((t_ms - this.#begin_ms) / (this.#end_ms - this.#begin_ms || 1)) * SCRUB_STEPS);
    this.#scrubber.ariaValueText = `${span(at_ms)} after the start`;
    write(this.#clock, span(at_ms));
    this.#count(now, t_ms);
    this.dispatchEvent(new CustomEvent("moment", { detail: now }));
  }

  /**
   * @param {import("./timeline.js").Point} now
   * @param {number} t_ms
   */
  #count({ booked, stopped_at_redis, stopped_at_postgres }, t_ms) {
    const { buyers, seats, state } = this.#run;
    const isOver = state !== undefined && t_ms >= this.#elapsed_ms;
    const known = (/** @type {number} */ number) => count(isOver && this.#points.length === 1 ? null : number);
    const open = buyers - booked - stopped_at_redis - stopped_at_postgres;
    this.#columns.buyers.fill("Buyers", known(open), isOver && open > 0 ? "got no answer" : "waiting");
    this.#columns.seats.fill(seats === 1 ? "Seat" : "Seats", known(booked), "booked");
    for (const [at, { fill }] of this.#columns.walls.entries()) {
      const wall = this.#walls[at];
      if (wall === undefined) fill("", "", "");
      else fill(t_ms >= wall.struck_ms ? wall.struck : wall.name, known(at === 0 ? stopped_at_redis : stopped_at_postgres), "stopped here");
    }
  }

  #build() {
    const replay = button("Replay", () => this.#play());
    this.#scrubber.addEventListener("input", () => {
      cancelAnimationFrame(this.#frame);
      this.#show(this.#begin_ms + (this.#scrubber.valueAsNumber / SCRUB_STEPS) * (this.#end_ms - this.#begin_ms));
    });
    const columns = Object.values(this.#columns).flat();
    const parts = [
      html("dl", { class: "layers", "aria-hidden": "true" }, ...columns.map(({ element }) => element)),
      this.#canvas,
      html("div", { class: "picture-controls" }, replay, this.#scrubber, html("p", {}, this.#clock, this.#pace)),
    ];
    this.replaceChildren(html("div", {}, ...parts));
    this.gather(Number(this.dataset.buyers ?? 1000), Number(this.dataset.seats ?? 1));
  }
}

/**
 * Where the buyers of a finished run stopped.
 * @param {any} run
 */
export function layerWords({ layers, booked, buyers }) {
  if (typeof booked !== "number") return "The host stopped during this run, so nobody knows where its buyers stopped.";
  if (!layers) return "An earlier release stored this run. It did not count which layer stopped each buyer.";
  const open = buyers - booked - layers.stopped_at_redis - layers.stopped_at_postgres;
  const words = `Redis stopped ${counted(layers.stopped_at_redis, "buyer")}, and ${count(layers.passed_redis)} went on. Postgres stopped ${count(layers.stopped_at_postgres)} and booked ${count(booked)}.`;
  const scale = buyersPerDot(buyers) > 1 ? ` ${dotWords(buyers)}` : "";
  return `${words}${open > 0 ? ` ${count(open)} got no answer.` : ""}${scale}`;
}

/** @param {number} buyers */
export function dotWords(buyers) {
  return `Every dot is ${buyersPerDot(buyers) > 1 ? `${buyersPerDot(buyers)} buyers` : "a buyer"}, every square a seat.`;
}

/** @param {{timeline?: any[], faults?: {name: string, at_ms?: number}[], redis?: string}} run */
function wallsOf({ timeline = [], faults = [], redis }) {
  if (timeline.some((point) => point.passed_redis === undefined)) return [{ name: "Both layers", struck: "", struck_ms: Infinity }];
  return WALLS.map(([name, words]) => {
    const fault = faults.find((each) => each.name in words);
    const wasNeverUp = name === "Redis" && (redis === "down" || fault?.name === "redis-dead");
    return { name, struck: `${name} ${words[fault?.name ?? ""] ?? "down"}`, struck_ms: wasNeverUp ? -Infinity : (fault?.at_ms ?? Infinity) };
  });
}

/** @param {string} name of its count */
function column(name, className = "") {
  const [title, number, unit] = [html("dt"), html("b", { "data-moment": name }), html("span")];
  return {
    element: html("div", { class: className }, title, html("dd", {}, number, unit)),
    fill: (/** @type {string[]} */ ...texts) => {
      for (const [at, part] of [title, number, unit].entries()) write(part, texts[at] ?? "");
    },
  };
}

customElements.define("stampede-picture", StampedePicture);
