// The last half minute of the live ring, to be seen again: slower, in single steps, or standing still.

import { html, one, write } from "/assets/dom.js";
import { Model } from "../model.js";

/** @typedef {import("../model.js").Message} Message */

const KEPT_MS = 30_000;
/** A ring that was left paused returns to live at this many frames, at least half an hour. */
const FRAMES_MAX = 54_000;
/** Before the leader dies, and after the next one leads. */
const [LEAD_MS, TAIL_MS] = [120, 700];
const SLOW = 0.1;
/** A failover that the stream has not delivered in this time is not replayed. */
export const ARRIVES_WITHIN_MS = 5000;
const PHASES = ["killed", "votes", "elected", "caught up"];

export class Rewind {
  /** @type {Model | null} what is shown; null: the live ring */
  model = null;
  #base = new Model();
  /** @type {any[]} */
  #frames = [];
  /** Frames of those kept that `model` has seen. */
  #at = 0;
  #isPlaying = false;
  #until = Infinity;
  #awaitedTerm = 0;
  /** @type {{term: number, release: () => void} | null} the failover whose new leader the ring has yet to show */
  #pending = null;
  /** @type {{base: Model, frames: any[]} | null} a run on the visitor's own nodes, shown in place of the past */
  #own = null;
  #onFrame;
  #pause = one("#rewind-pause", HTMLButtonElement);
  #back = one("#rewind-back", HTMLButtonElement);
  #on = one("#rewind-on", HTMLButtonElement);
  #speed = one("#rewind-speed", HTMLSelectElement);
  #phases = one("#rewind-phases", HTMLOListElement);

  /** @param {(messages: readonly Message[], isJump: boolean) => void} onFrame draws `model`, or the live ring when there is none */
  constructor(onFrame) {
    this.#onFrame = onFrame;
    this.#pause.addEventListener("click", () => (this.#isPlaying || this.model === null ? this.#stop() : this.#play()));
    this.#speed.addEventListener("change", () => {
      if (this.model === null && this.#frames.length > 0) this.#jump(this.#frames.length);
      else if (!this.#isPlaying) return;
      this.#play();
    });
    this.#back.addEventListener("click", () => this.#step(-1));
    this.#on.addEventListener("click", () => this.#step(1));
    one("#rewind-live", HTMLButtonElement).addEventListener("click", () => this.live());
  }

  /** @param {any} state */
  begin(state) {
    for (const button of [this.#back, this.#pause, this.#on]) button.disabled = false;
    this.live();
    this.#base = new Model();
    this.#base.begin(structuredClone(state), 0);
    this.#frames = [];
  }

  /** @param {any} delta */
  hear(delta) {
    this.#frames.push(delta);
    if (this.#awaitedTerm > 0) this.#playIfArrived(this.#awaitedTerm);
    if (this.#frames.length > FRAMES_MAX) this.live();
    if (this.model !== null) return;
    while (this.#frames[0].t < delta.t - KEPT_MS) this.#base.change(this.#frames.shift(), 0);
  }

  /**
   * Replays the latest failover ten times slower, as soon as the stream has delivered it.
   * @param {number} term of the new leader
   * @returns {Promise<void>} settles when the ring shows that leader, or is live again
   */
  failover(term) {
    const shown = this.#untilLed(term);
    setTimeout(() => this.#awaitedTerm === term && this.live(), ARRIVES_WITHIN_MS);
    this.#playIfArrived(term);
    return shown;
  }

  /**
   * @param {number} term
   * @returns {Promise<void>}
   */
  #untilLed(term) {
    return new Promise((release) => {
      this.#pending = { term, release };
    });
  }

  #release() {
    this.#pending?.release();
    this.#pending = null;
  }

  /** @param {number} term of the new leader */
  #playIfArrived(term) {
    const hasArrived = this.#frames.some(({ e }) => e?.some((/** @type {{term: number}} */ event) => event.term >= term));
    const found = hasArrived ? failoverIn(this.#frames) : null;
    this.#awaitedTerm = found === null ? term : 0;
    if (found === null) return;
    this.#playSlowly(found);
  }

  /**
   * Plays a failover that ran on nodes of the visitor's own, ten times slower.
   * @param {{state: any, frames: any[]}} replay
   * @param {number} term of the new leader
   * @returns {Promise<void>} as for `failover`
   */
  ownFailover({ state, frames }, term) {
    const found = failoverIn(frames);
    if (found === null) return Promise.resolve();
    const shown = this.#untilLed(term);
    this.#own = { base: new Model(), frames };
    this.#own.base.begin({ at: 0, epoch: "own", ...state }, 0);
    this.#playSlowly(found);
    return shown;
  }

  /** @param {{killed: number, elected: number}} failover */
  #playSlowly({ killed, elected }) {
    this.#speed.value = String(SLOW);
    this.#jump(this.#shown.frames.findIndex(({ t }) => t >= killed - LEAD_MS));
    this.#play(elected + TAIL_MS);
  }

  get #shown() {
    return this.#own ?? { base: this.#base, frames: this.#frames };
  }

  /** Back to the live ring. */
  live() {
    const wasShown = this.model !== null;
    this.#isPlaying = false;
    this.model = null;
    this.#own = null;
    this.#awaitedTerm = 0;
    this.#speed.value = "1";
    write(this.#pause, "Pause");
    // This button goes away, also when a replay ends by itself.
    if (document.activeElement?.id === "rewind-live") one("[data-prove]", HTMLElement).focus({ preventScroll: true });
    one("#rewind-live", HTMLButtonElement).disabled = true;
    this.#phases.hidden = true;
    this.#until = Infinity;
    delete one(".stage", HTMLElement).dataset.rewound;
    if (wasShown) this.#onFrame([], true);
    this.#release();
  }

  #stop() {
    if (this.model === null) this.#jump(this.#frames.length);
    this.#isPlaying = false;
    if (this.model !== null) this.model.pace = 0;
    write(this.#pause, "Play");
    this.#tell("paused");
  }

  /** @param {string} pace */
  #tell(pace) {
    write(one(".rewound", HTMLElement), `${this.#own === null ? "Replay" : "Your own nodes"}, ${pace}.`);
  }

  /** @param {number} by */
  #step(by) {
    this.#stop();
    this.#jump(this.#at + by);
  }

  /** @param {number} frame */
  #jump(frame) {
    const { base, frames } = this.#shown;
    this.#at = Math.min(Math.max(frame, 0), frames.length);
    this.model = base.copy();
    this.model.pace = 0;
    one(".stage", HTMLElement).dataset.rewound = "";
    for (const delta of frames.slice(0, this.#at)) this.model.change(delta, performance.now());
    one("#rewind-live", HTMLButtonElement).disabled = false;
    this.#show(frames[this.#at - 1]?.m ?? [], true);
  }

  /** @param {number} until lab milliseconds; then the live ring is back */
  #play(until = this.#until) {
    const { model } = this;
    if (model === null) return;
    const speed = Number(this.#speed.value);
    const [began, began_ms] = [model.document.t, performance.now()];
    this.#until = until;
    this.#isPlaying = true;
    model.pace = speed;
    write(this.#pause, "Pause");
    this.#tell(speed === 1 ? "at full speed" : `at ${this.#speed.selectedOptions[0]?.text} speed`);
    const next = () => {
      if (!this.#isPlaying || this.model !== model || speed !== Number(this.#speed.value)) return;
      const t = began + (performance.now() - began_ms) * speed;
      const { frames } = this.#shown;
      const due = frames.slice(this.#at).filter((delta) => delta.t <= t);
      this.#at += due.length;
      if (t > this.#until || (this.#at === frames.length && speed >= 1)) {
        this.live();
        return;
      }
      this.#show(model.play(due, performance.now()), false);
      requestAnimationFrame(next);
    };
    requestAnimationFrame(next);
  }

  /**
   * @param {readonly Message[]} messages
   * @param {boolean} isJump
   */
  #show(messages, isJump) {
    const reached = this.model === null ? -1 : phaseOf(this.#shown.frames.slice(0, this.#at).flatMap(({ e }) => e ?? []), this.model);
    this.#phases.hidden = reached < 0;
    this.#phases.replaceChildren(
      ...PHASES.map((name, place) => html("li", { "data-reached": place <= reached, "aria-current": place === reached && "step" }, name)),
    );
    this.#onFrame(messages, isJump);
  }

  /** The page has drawn `model`. A slow device does so up to a second after `onFrame`. */
  drawn() {
    if (this.model !== null && this.#pending !== null && isLed(this.model, this.#pending.term)) this.#release();
  }
}

/**
 * Whether a running node leads this term or a later one.
 * @param {Model} model
 * @param {number} term
 */
export function isLed(model, term) {
  return [...model.nodes.values()].some((node) => node.state === "up" && node.role === "leader" && node.term >= term);
}

/**
 * When a node was killed for the last time, and when another led; null while nobody does.
 * @param {readonly any[]} frames oldest first
 * @returns {{killed: number, elected: number} | null} lab milliseconds
 */
export function failoverIn(frames) {
  const events = frames.flatMap(({ e }) => e ?? []);
  const killed = events.findLast(({ text }) => text.endsWith("was killed"));
  const elected = events.find((event) => killed !== undefined && event.t >= killed.t && event.text.includes("became leader"));
  return elected === undefined ? null : { killed: killed.t, elected: elected.t };
}

/**
 * How far the failover has come that began last: an index of PHASES, or -1 when nobody was killed.
 * @param {readonly import("../model.js").RaftEvent[]} events oldest first
 * @param {Model} model
 */
export function phaseOf(events, model) {
  const begin = events.findLastIndex(({ text }) => text.endsWith("was killed"));
  if (begin < 0) return -1;
  const since = events.slice(begin);
  if (!since.some(({ text }) => text.includes("became leader"))) return since.some(({ kind }) => kind === "role") ? 1 : 0;
  const dead = model.nodes.get(Number(events[begin]?.node));
  const leader = model.nodes.get(model.leader);
  return dead?.state === "up" && leader !== undefined && dead.commit >= leader.commit ? 3 : 2;
}
