// A recording on the same page: played, scrubbed, and gone through step by step, forwards and back.

import { html, one, write } from "/assets/dom.js";
import { count } from "/assets/format.js";
import { requestJson } from "/assets/fetch.js";
import { TimelineData } from "../timeline/timeline-data.js";
import { API } from "../lab.js";
import { showLesson } from "./lessons.js";
import { Model } from "../model.js";
import { sends } from "./sends.js";
import { StepCard } from "./steps.js";
import { sentence } from "../words.js";

/** @typedef {import("../model.js").Message} Message */

const LOAD_TIMEOUT_MS = 60_000;
/** The player skips the rest of a longer silence. The timers of a lesson run for 10 to 20 s. */
const SILENCE_MAX_MS = 1000;
/** Browsers limit how often a page may change its address. */
const ADDRESS_AFTER_MS = 150;

/**
 * @typedef {object} Shown
 * @property {Model} model
 * @property {(messages: readonly Message[]) => void} onFrame draws the model, and what was under way
 * @property {() => void} onJump forgets what was under way
 * @property {(error: unknown) => void} showProblem null takes it away
 */

export class Replay {
  timelineData = new TimelineData(Infinity);
  #slider = one("#replay-at", HTMLInputElement);
  #button = one("#replay-play", HTMLButtonElement);
  #speed = one("#replay-speed", HTMLSelectElement);
  #next = one("#replay-next", HTMLButtonElement);
  #previous = one("#replay-previous", HTMLButtonElement);
  #caption = one("#chapter-caption", HTMLElement);
  #where = one("#replay-where", HTMLElement);
  /** Where playing stops, in lab milliseconds: at the next chapter of a lesson. */
  #stop = Infinity;
  #shown;
  #steps;
  /** @type {any} */
  #recording = null;
  #id = "";
  /** Frames that are shown; 0 is the state at the start. */
  #at = 0;
  /** The step that is shown: behind the last frame's, or any after single steps. */
  #step = 0;
  #isPlaying = false;
  /** @type {import("../model.js").RaftEvent[]} oldest first */
  #events = [];
  /** Steps that were asked for one after the other: only the last answer counts. */
  #asked = 0;
  /** Counts starts and stops, so that only the latest start goes on playing. */
  #turn = 0;
  #addressTimer = 0;

  /** @param {Shown} shown */
  constructor(shown) {
    this.#shown = shown;
    shown.model.pace = 0;
    one(".stage", HTMLElement).dataset.recording = "";
    for (const part of document.querySelectorAll("[data-live-only]")) if (part instanceof HTMLElement) part.hidden = true;
    for (const part of document.querySelectorAll("[data-replay-only]")) if (part instanceof HTMLElement) part.hidden = false;
    showLesson();
    this.#steps = new StepCard();
    this.#slider.addEventListener("input", () => this.#jump(Number(this.#slider.value)));
    this.#button.addEventListener("click", () => this.#play(!this.#isPlaying));
    this.#speed.addEventListener("change", () => this.#isPlaying && this.#play(true));
    one("#replay-back", HTMLButtonElement).addEventListener("click", () => this.#stepBy(-1));
    this.#next.addEventListener("click", () => this.#toNextChapter());
    this.#previous.addEventListener("click", () => this.#toPreviousChapter());
    one("#replay-on", HTMLButtonElement).addEventListener("click", () => this.#stepBy(1));
  }

  /** @returns {{id: string, step: number}} where the recording stands */
  get place() {
    return { id: this.#id, step: this.#step };
  }

  /** @returns {string} the page's address with the step that is shown */
  get link() {
    const url = new URL(location.href);
    url.searchParams.set("step", String(this.#step));
    url.searchParams.delete("play");
    return url.href;
  }

  /** @returns {string} how a branch ends; "" for other recordings */
  get outcome() {
    const found = this.#events.findLast(({ kind }) => kind === "outcome");
    if (found === undefined) return "";
    const broken = this.#recording.checks.invariants.find((/** @type {any} */ check) => !check.holds && check.name !== "Specification");
    return `${sentence(found.text)}${broken === undefined ? "" : ` ${broken.name} is broken: ${broken.found}.`}`;
  }

  /** @returns {import("../model.js").RaftEvent | undefined} what happened last, as the recording stands */
  get latest() {
    const { t } = this.#shown.model.document;
    return this.#events.findLast((event) => event.t <= t);
  }

  /** @returns {{from: number, to: number}} lab milliseconds */
  get span() {
    return { from: this.#recording.from_ms, to: this.#recording.to_ms };
  }

  /** @param {string} id of a recording */
  async load(id) {
    const { data } = await requestJson(`${API}/recordings/${encodeURIComponent(id)}`, { timeout_ms: LOAD_TIMEOUT_MS });
    this.show(data, id);
  }

  /**
   * Shows a replay document: a recording's, or a branch's.
   * @param {any} data
   * @param {string} id of the recording
   */
  show(data, id) {
    this.#play(false);
    this.#recording = data;
    this.#id = id;
    this.#steps.begin(id);
    this.#slider.max = String(data.frames.length);
    this.#showHash();
    this.#indexEvents();
    one("#replay", HTMLFieldSetElement).disabled = false;
    // A lesson opens after its nodes have started, just before the first chapter.
    const first = document.querySelector(".is-lesson") === null ? undefined : this.#chapters[0];
    this.#jump(first === undefined ? 0 : this.#frameAt(first) - 1);
  }

  #showHash() {
    const { hash, replayed_hash, verified, of } = this.#recording;
    const place = one("#replay-hash", HTMLElement);
    place.replaceChildren(
      html("verdict-mark", { verdict: verified ? "holds" : "broke" }),
      verified ? `${of === undefined ? "" : " A branch, which was never live."} Recorded = replayed: both have the hash ` : " The replay has a different hash: ",
      html("code", {}, `${(verified ? hash : replayed_hash).slice(0, 16)}…`),
      ` after ${count(this.#recording.steps)} steps.`,
    );
  }

  /** Goes through all of it once, for the timeline and the list of events. */
  #indexEvents() {
    this.timelineData.clear();
    const model = new Model();
    model.begin(this.#start(), 0);
    this.timelineData.note(model);
    const events = [];
    for (const frame of this.#recording.frames) {
      events.push(...model.change(frame, 0));
      this.timelineData.note(model);
    }
    this.timelineData.hear(events);
    this.#events = events;
    one("#chapters", HTMLElement).hidden = this.#chapters.length === 0 || this.outcome !== "";
    Object.assign(one("#branch-outcome", HTMLElement), { hidden: this.outcome === "", textContent: `At the end: ${this.outcome}` });
    const { from_ms } = this.#recording;
    one("#recorded", HTMLOListElement).replaceChildren(
      ...events.map(({ t, text }) => {
        const button = html("button", { type: "button" }, `${((t - from_ms) / 1000).toFixed(2)} s`);
        button.addEventListener("click", () => this.#jump(this.#frameAt(t)));
        return html("li", {}, button, ` ${text}.`);
      }),
    );
  }

  /** @returns {number[]} when the chapters of a lesson begin, in lab milliseconds */
  get #chapters() {
    return this.#events.filter(({ kind }) => kind === "scenario").map(({ t }) => t);
  }

  /** Plays the next chapter, and stops when it is over. */
  #toNextChapter() {
    const { t } = this.#shown.model.document;
    const [begins, ends] = this.#chapters.filter((at) => at > t);
    if (begins !== undefined) {
      this.#jump(this.#frameAt(begins));
      this.#stop = ends ?? Infinity;
      // The last chapter can be the last frame, and Play at the end starts again.
      if (this.#at < this.#recording.frames.length) this.#play(true);
    }
  }

  /** Shows the end of the previous chapter. */
  #toPreviousChapter() {
    const begins = this.#chapters.findLast((at) => at <= this.#shown.model.document.t);
    if (begins !== undefined) this.#jump(this.#frameAt(begins) - 1);
  }

  /** @param {number} t lab milliseconds */
  #showChapter(t) {
    const chapter = this.#events.findLast((event) => event.kind === "scenario" && event.t <= t);
    write(this.#caption, chapter === undefined ? "Press “Next chapter” to start. The player stops after each chapter." : `${chapter.text}.`);
    // Unlike `disabled`, this keeps the keyboard's focus on the button at either end.
    this.#previous.ariaDisabled = String(chapter === undefined);
    this.#next.ariaDisabled = String(this.#chapters.every((at) => at <= t));
  }

  #start() {
    const { state, checks } = this.#recording;
    return structuredClone({ at: 0, epoch: "recording", links: {}, kv: {}, ...state, checks, scenario: null, events: [] });
  }

  /** @param {number} t lab milliseconds */
  #frameAt(t) {
    const place = this.#recording.frames.findIndex((/** @type {any} */ frame) => frame.t >= t);
    return place < 0 ? this.#recording.frames.length : place + 1;
  }

  /** @param {number} steps */
  #stepBy(steps) {
    this.goTo(this.#step + steps).then(() => this.#shown.showProblem(null), this.#shown.showProblem);
  }

  /**
   * Goes to the state after so many steps.
   * @param {number} step
   */
  async goTo(step) {
    const { frames, steps } = this.#recording;
    const wanted = Math.min(Math.max(step, 0), steps);
    this.#play(false);
    this.#step = wanted;
    this.#asked += 1;
    const asked = this.#asked;
    const { state, steps: block } = await this.#steps.block(wanted);
    if (asked !== this.#asked) return;
    const place = frames.findIndex((/** @type {any} */ frame) => frame.step >= wanted);
    this.#at = place < 0 ? frames.length : place;
    this.#shown.onJump();
    const { model } = this.#shown;
    const played = block.slice(0, wanted - state.step);
    model.begin({ ...this.#start(), ...structuredClone(state), checks: this.#recording.checks, scenario: null, events: [] }, performance.now());
    for (const { delta } of played) if (delta !== null) model.change(delta, performance.now());
    const found = played.at(-1) ?? null;
    this.#steps.show(found, wanted, this.#recording);
    this.#render(found === null ? [] : sends(found));
  }

  /** @param {number} frame */
  #jump(frame) {
    this.#play(false);
    this.#asked += 1;
    this.#shown.onJump();
    const { model } = this.#shown;
    model.begin(this.#start(), performance.now());
    for (const delta of this.#recording.frames.slice(0, frame)) model.change(delta, performance.now());
    this.#at = frame;
    this.#step = frame === 0 ? 0 : this.#recording.frames[frame - 1].step;
    this.#render([]);
    this.#showStep();
  }

  #showStep() {
    const step = this.#step;
    void this.#steps.of(step).then((found) => {
      if (step === this.#step && !this.#isPlaying) this.#steps.show(found, step, this.#recording);
    }, this.#shown.showProblem);
  }

  /** @param {boolean} isPlaying */
  #play(isPlaying) {
    if (isPlaying && this.#recording !== null && this.#at >= this.#recording.frames.length) this.#jump(0);
    this.#isPlaying = isPlaying;
    this.#turn += 1;
    if (!isPlaying) this.#stop = Infinity;
    const speed = Number(this.#speed.value);
    const { model } = this.#shown;
    model.pace = isPlaying ? speed : 0;
    write(this.#button, isPlaying ? "Pause" : "Play");
    if (!isPlaying || this.#recording === null) return;
    const [began, began_ms, turn] = [model.document.t, performance.now(), this.#turn];
    let skipped = 0;
    const next = () => {
      if (turn !== this.#turn) return;
      const { frames } = this.#recording;
      const until = began + (performance.now() - began_ms) * speed + skipped;
      skipped += Math.max(0, (frames[this.#at]?.t ?? 0) - until - SILENCE_MAX_MS);
      const due = frames.slice(this.#at).filter((/** @type {any} */ { t }) => t <= until && t < this.#stop);
      this.#at += due.length;
      this.#step = due.at(-1)?.step ?? this.#step;
      this.#render(model.play(due, performance.now()));
      if (this.#at < frames.length && frames[this.#at].t < this.#stop) requestAnimationFrame(next);
      else {
        this.#play(false);
        this.#showStep();
      }
    };
    requestAnimationFrame(next);
  }

  /** @param {readonly Message[]} messages */
  #render(messages) {
    const { from_ms, to_ms, steps } = this.#recording;
    const t = this.#shown.model.document.t;
    const words = `${(Math.max(0, t - from_ms) / 1000).toFixed(2)} of ${((to_ms - from_ms) / 1000).toFixed(2)} s, step ${count(this.#step)} of ${count(steps)}`;
    this.#slider.value = String(this.#at);
    this.#slider.setAttribute("aria-valuetext", words);
    write(this.#where, words);
    this.#showChapter(t);
    this.#shown.onFrame(messages);
    clearTimeout(this.#addressTimer);
    this.#addressTimer = window.setTimeout(() => history.replaceState(null, "", this.link), ADDRESS_AFTER_MS);
  }
}
