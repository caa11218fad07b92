// <proof-card plugin="…">: a promise, the button that tests it, the verdict, and the way to the evidence.

import { askForToken } from "../admin-token.js";
import { html, setDisabled, write, writeIn } from "../dom.js";
import { explain, Problem, reach, requestJson } from "../fetch.js";
import { writeWithManualLinks } from "../manual-links.js";
import { follow, RUNNING } from "../overview.js";
import { Stage } from "../stage.js";
import { LiveNumber } from "./live-number.js";
import "./verdict-mark.js";

/** @typedef {import("../overview.js").Card} Card */
/** @typedef {import("./verdict-mark.js").VerdictMark} VerdictMark */

const PROOF_TIMEOUT_MS = 120_000;
/** A visitor's proof takes a few seconds. The host does not say when its turn has come, so a longer wait is explained. */
const USUAL_MS = 5000;
const WAITING = "This takes longer than usual. Visitors take turns, so your proof may be waiting in line. The result will appear here.";
/** The statuses with which the host declines to start a proof. */
const REFUSALS = new Set([401, 403, 404, 429]);
const VERDICTS = ["holds", "broke", "unknown"];

/** The server renders the card's words; this fills its figures, runs its proof, and follows its plugin's state. */
export class ProofCard extends HTMLElement {
  /** @type {Card | null} */
  #card = null;
  #isBusy = false;
  #wasPressed = false;
  /** When the host measured the result that is shown. It repeats a proof that could not decide. */
  #measuredAt = 0;
  #isRedrawing = false;
  #stage = this.querySelector("[data-stage]") ? new Stage(this) : null;
  #stopFollowing = () => {};
  /** The answer of the proof that is shown. @type {any} */
  result = null;

  connectedCallback() {
    this.#button?.addEventListener("click", () => void this.#prove());
    this.querySelector("[data-sign-in]")?.addEventListener("click", async () => (await askForToken()) && this.#prove());
    this.#enable();
    this.#stopFollowing = follow({ onOverview: (overview) => this.#update(overview) });
  }

  disconnectedCallback() {
    this.#stopFollowing();
  }

  /** @param {import("../overview.js").Overview} overview */
  #update(overview) {
    const plugin = this.getAttribute("plugin");
    const found = overview.host.plugins.find(({ name }) => name === plugin);
    this.#card = overview.cards.find((card) => card.plugin === plugin) ?? this.#card;
    this.#showState(found?.state ?? this.#card?.state ?? "off", found?.reason ?? "");
    if (this.#isOutdated) void this.#redraw();
    if (this.#card !== null) this.#showFigures(this.#card);
    const proof = this.#card?.proof;
    const detail = this.#isBusy ? "running" : (this.#card?.proof_state ?? "");
    this.dispatchEvent(new CustomEvent("proving", { bubbles: true, detail }));
    if (this.#stage && this.#button && !this.#wasPressed && proof && proof.measured_at > this.#measuredAt) {
      this.#measuredAt = proof.measured_at;
      this.#showResult(proof.result, "At the host’s start: ");
    }
  }

  /** The page was rendered while the plugin was down, or before its proof was switched on or off. */
  get #isOutdated() {
    if (!RUNNING.has(this.dataset.state ?? "") || this.#isBusy) return false;
    return this.hasAttribute("data-partial") || Boolean(this.#card?.proof_url) !== Boolean(this.#button);
  }

  /** Gets the page again, and takes from it the parts that depend on this card, or on all cards. */
  async #redraw() {
    if (this.#isRedrawing) return;
    this.#isRedrawing = true;
    try {
      const answer = await reach(this.dataset.pageUrl ?? "", { headers: { accept: "text/html" } });
      if (!answer.ok) return;
      // Unlike a parser's document, this fragment runs the scripts of the parts that enter the page.
      const fresh = document.createRange().createContextualFragment(await answer.text());
      for (const name of ["", this.getAttribute("plugin")]) {
        const selector = `[data-of-card="${name}"]`;
        const parts = fresh.querySelectorAll(selector);
        for (const [at, old] of document.querySelectorAll(selector).entries()) old.replaceWith(parts[at] ?? "");
      }
    } catch (error) {
      // The next overview tries again.
      if (!(error instanceof Problem)) throw error;
    } finally {
      this.#isRedrawing = false;
    }
  }

  /**
   * @param {string} selector
   * @param {boolean} isShown
   */
  #reveal(selector, isShown) {
    this.querySelector(selector)?.toggleAttribute("hidden", !isShown);
  }

  get #button() {
    return /** @type {HTMLButtonElement | null} */ (this.querySelector("[data-prove]"));
  }

  /**
   * @param {string} state
   * @param {string} reason
   */
  #showState(state, reason) {
    const isUp = RUNNING.has(state);
    const shownReason = /** @type {HTMLElement | null} */ (this.querySelector("[data-down-reason]"));
    if (shownReason !== null) writeWithManualLinks(shownReason, reason);
    if (this.dataset.state === state) return;
    this.dataset.state = state;
    writeIn(this, "[data-state-word]", state);
    writeIn(this, "[data-down-state]", state);
    this.#reveal("[data-down]", !isUp);
    this.querySelector(".state-dot")?.setAttribute("data-state", state);
    this.#enable();
  }

  #enable() {
    if (this.#button !== null) setDisabled(this.#button, this.#isBusy || !RUNNING.has(this.dataset.state ?? ""));
  }

  /** @param {Card} card */
  #showFigures(card) {
    const list = this.querySelector("[data-figures]");
    if (list === null || !card.figures?.length) return;
    // Parts that stay keep their elements, and with them the focus and an open note.
    let next = list.firstElementChild;
    /** @type {(tag: "p" | "live-number", attributes: Record<string, string>) => Element} */
    const place = (tag, attributes) => {
      const fits = next?.localName === tag && next.getAttribute("label") === (attributes.label ?? null);
      const part = fits && next ? next : list.insertBefore(html(/** @type {"p"} */ (tag), attributes), next);
      next = part.nextElementSibling;
      return part;
    };
    for (const [at, item] of card.figures.entries()) {
      if (item.source && item.source !== card.figures[at - 1]?.source) write(place("p", { class: "card-source" }), item.source);
      const number = place("live-number", { label: item.label, tabindex: "-1" });
      if (number instanceof LiveNumber) number.update(item);
    }
    while (next?.isConnected) list.lastElementChild?.remove();
  }

  async #prove() {
    const url = this.dataset.proofUrl ?? "";
    if (url === "" || this.#isBusy) return;
    const body = this.#card?.proof_body ?? JSON.parse(this.dataset.proofBody ?? "{}");
    this.#isBusy = true;
    this.#wasPressed = true;
    this.#enable();
    this.#say("running", "");
    this.#reveal("[data-evidence]", false);
    this.#reveal("[data-sign-in]", false);
    const behavior = matchMedia("(prefers-reduced-motion: reduce)").matches ? "instant" : "smooth";
    this.querySelector(".card-outcome")?.scrollIntoView({ block: "nearest", behavior });
    const waiting = setTimeout(() => this.#say("running", WAITING), USUAL_MS);
    try {
      await this.#stage?.begin();
      const { data } = await requestJson(url, { method: "POST", body, timeout_ms: PROOF_TIMEOUT_MS, asksForToken: false });
      clearTimeout(waiting);
      await this.#stage?.show(data);
      this.#showResult(data);
    } catch (error) {
      this.#showProblem(error);
      this.#stage?.clear();
    } finally {
      clearTimeout(waiting);
      this.#isBusy = false;
      this.#enable();
    }
  }

  /** @param {unknown} error */
  #showProblem(error) {
    const { headline, detail, next } = explain(error);
    const isRefused = error instanceof Problem && REFUSALS.has(error.status);
    this.#say(isRefused ? "refused" : "unknown", isRefused ? `${detail} ${next}` : `${headline}. ${detail} ${next}`);
    this.#reveal("[data-sign-in]", error instanceof Problem && error.wantsAdmin);
  }

  /** @param {any} result */
  #showResult(result, prefix = "") {
    this.result = result;
    const verdict = result?.verdict ?? null;
    if (VERDICTS.includes(verdict)) this.#say(verdict, result.sentence ? prefix + result.sentence : "");
    else this.#say("unknown", `The proof’s verdict is ${JSON.stringify(verdict)}. It must be one of: ${VERDICTS.join(", ")}.`);
    if (Number.isInteger(result?.seed)) writeIn(this, "[data-seed]", result.seed_note || `Seed ${result.seed}.`);
    void this.#showEvidence(result?.url, prefix !== "");
    this.dispatchEvent(new CustomEvent("proved", { bubbles: true, detail: result }));
  }

  /**
   * @param {string} verdict
   * @param {string} words
   */
  #say(verdict, words) {
    this.dataset.verdict = verdict;
    const mark = /** @type {VerdictMark | null} */ (this.querySelector("verdict-mark"));
    if (mark !== null) {
      mark.hidden = false;
      mark.verdict = verdict;
    }
    writeIn(this, "[data-outcome]", words);
    writeIn(this, "[data-seed]", "");
  }

  /**
   * @param {unknown} url
   * @param {boolean} isOld newer runs may have replaced the evidence
   */
  async #showEvidence(url, isOld) {
    const link = /** @type {HTMLAnchorElement | null} */ (this.querySelector("[data-evidence]"));
    if (link === null || typeof url !== "string" || !url.startsWith("/")) return;
    link.href = url;
    link.hidden = false;
    const answer = isOld ? await reach(url, { method: "HEAD" }).catch(() => null) : null;
    if (answer?.status === 404 && link.getAttribute("href") === url) link.hidden = true;
  }
}

customElements.define("proof-card", ProofCard);
