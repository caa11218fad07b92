// The live lab: its stream, how much of it the page hears, and its controls once they are wanted.

import { one, write } from "/assets/dom.js";
import { ago, counted } from "/assets/format.js";
import { stateWords, Stream } from "/assets/stream.js";
import { retryImport, wanted } from "/assets/wanted.js";
import { loadAccess, may, signIn } from "./access.js";
import { Deck } from "../ring/deck.js";
import { expert } from "../panels/expert.js";
import { API } from "../lab.js";
import { Meter } from "./meter.js";
import { withdrawNotes } from "../panels/status-lines.js";

/** @typedef {import("../model.js").Model} Model */

/**
 * @typedef {object} Heard
 * @property {(state: any) => void} onState
 * @property {(delta: any) => void} onDelta
 * @property {(name: string) => void} onLink
 * @property {(error: unknown) => void} showProblem
 */

const METER_EVERY_MS = 1000;

export class Lab {
  #model;
  #heard;
  #meter = new Meter();
  #deck;
  #rewind;
  /** @type {import("../panels/controls.js").Controls | null} */
  #controls = null;
  /** @type {Stream | null} */
  #stream = null;
  #isOn = false;
  #knowsAccess = false;

  /**
   * @param {Model} model
   * @param {import("../ring/rewind.js").Rewind} rewind
   * @param {Heard} heard
   */
  constructor(model, rewind, heard) {
    this.#model = model;
    this.#heard = heard;
    this.#rewind = rewind;
    this.#deck = new Deck(model, rewind);
    const signInButton = one("#sign-in", HTMLButtonElement);
    signInButton.disabled = false;
    signInButton.addEventListener("click", async () => {
      await signIn().catch(heard.showProblem);
      this.#granted();
      one("[data-prove]", HTMLButtonElement).focus();
    });
  }

  /**
   * Opens the stream; the panels come when they are wanted.
   * @param {import("../ring/ring.js").RaftRing} ring
   */
  connect(ring) {
    ring.onNode = (id) => (expert.open ? this.#controls?.choose(id) : this.#isOn && this.#deck.toggleNode(id));
    ring.onLink = (a, b) => this.#isOn && this.#deck.toggleLink(a, b);
    this.#stream = new Stream(`${API}/events`, { onEvent: (event) => this.#hear(event), onState: (state) => this.#link(state) });
    setInterval(() => {
      if (this.#stream !== null) this.#link(this.#stream.state);
    }, METER_EVERY_MS);
    void wanted([one("tab-set", HTMLElement), expert, one("#below", HTMLElement), one("#rules-table", HTMLElement)])
      .then(() => retryImport(() => import("../panels/controls.js")))
      .then(({ Controls }) => {
        const controls = new Controls(this.#model, ring, this.#heard.showProblem);
        this.#controls = controls;
        controls.experiments.onBegin = () => this.#rewind.live();
        if (this.#model.document !== null) controls.show();
        this.enable(this.#isOn);
      }, this.#heard.showProblem);
  }

  /** Draws what changed. */
  show() {
    this.#controls?.show();
    this.#deck.show();
    const { heals_at, viewers, acknowledged, lost } = this.#model.document.cluster;
    const rest_s = heals_at === null || heals_at === undefined ? null : Math.max(0, Math.round((heals_at - this.#model.document.t) / 1000));
    write(one("#viewers", HTMLElement), `${counted(viewers, "page")} ${viewers === 1 ? "watches" : "watch"}.`);
    const kept = `${lost} of ${counted(acknowledged, "acknowledged write")} lost.`;
    write(one("#heals", HTMLElement), rest_s === null ? kept : `Heals by itself in ${rest_s > 90 ? `${Math.round(rest_s / 60)} min` : `${rest_s} s`}.`);
  }

  /** @param {readonly import("../model.js").RaftEvent[]} events */
  hear(events) {
    withdrawNotes(events);
    if (events.some(({ kind }) => kind === "fault")) one("#restarted", HTMLElement).hidden = true;
    this.#controls?.experiments.hear(events);
  }

  /** @param {boolean} isOn whether anything can be done */
  enable(isOn) {
    this.#isOn = isOn;
    one("#deck", HTMLFieldSetElement).disabled = !isOn || !this.#knowsAccess;
    for (const place of document.querySelectorAll("fieldset[data-needs-lab]")) if (place instanceof HTMLFieldSetElement) place.disabled = !isOn || this.#controls === null;
  }

  /** Tries to connect now. */
  retryNow() {
    this.#stream?.retryNow();
  }

  #granted() {
    this.#knowsAccess = true;
    const stage = one(".stage", HTMLElement);
    stage.toggleAttribute("data-may-kill", may("kill"));
    stage.toggleAttribute("data-may-cut", may("cut"));
    this.#controls?.nodes.offer();
    this.enable(this.#isOn);
  }

  /** @param {import("/assets/sse.js").ServerEvent} event */
  #hear(event) {
    this.#meter.hear(event, performance.now());
    if (event.type === "state") {
      this.#heard.onState(JSON.parse(event.data));
      // A host that was restarted may have other settings.
      void loadAccess().catch(this.#heard.showProblem).then(() => this.#granted());
    }
    if (event.type !== "delta") return;
    const delta = JSON.parse(event.data);
    this.#controls?.ticker.hear(delta.st ?? []);
    this.#heard.onDelta(delta);
  }

  /** @param {import("/assets/stream.js").StreamState} state */
  #link(state) {
    if (state.name !== "live") this.#meter.clear();
    write(one("#phase", HTMLElement), stateWords(state, "The lab", (heardAt) => ago(new Date(heardAt), new Date())));
    const { frames_per_s, bytes_per_s } = this.#meter.read(performance.now());
    write(one("#meter", HTMLElement), state.name === "live" ? `${frames_per_s.toFixed(0)} frames/s, ${(bytes_per_s / 1000).toFixed(1)} kB/s` : "");
    this.#heard.onLink(state.name);
  }
}
