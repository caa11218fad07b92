// <fault-bar>: the buttons that break things, what each does and for how long, and the one that heals them all.

import { html, whileDisabled } from "../dom.js";
import { inWords, requestJson } from "../fetch.js";

/**
 * @typedef {object} Fault
 * @property {string} label
 * @property {string} effect what it does, in a few words
 * @property {string} lasts how long, in words: "until healed", "10 s"
 * @property {string} url POSTed
 * @property {unknown} [body]
 */

export class FaultBar extends HTMLElement {
  #note = html("p", { class: "fault-note", role: "status" });

  /**
   * @param {Fault[]} faults
   * @param {Fault} [heal]
   */
  offer(faults, heal) {
    this.setAttribute("role", "group");
    if (!this.hasAttribute("aria-label")) this.setAttribute("aria-label", "Break it");
    const buttons = faults.map((fault) => this.#button(fault, "button button-fault"));
    if (heal !== undefined) buttons.push(this.#button(heal, "button"));
    this.replaceChildren(...buttons, this.#note);
  }

  /**
   * @param {Fault} fault
   * @param {string} className
   */
  #button(fault, className) {
    const effect = html("small", {}, `${fault.effect} · ${fault.lasts}`);
    const button = html("button", { type: "button", class: className }, html("span", {}, fault.label), effect);
    button.addEventListener("click", () => whileDisabled(button, () => this.#send(fault)));
    return button;
  }

  /** @param {Fault} fault */
  async #send(fault) {
    this.#note.textContent = `${fault.label} …`;
    try {
      const { data } = await requestJson(fault.url, { method: "POST", body: fault.body ?? {} });
      this.#note.textContent = typeof data?.text === "string" ? `${fault.label}: ${data.text}.` : `${fault.label}: done.`;
      this.dispatchEvent(new CustomEvent("fault", { bubbles: true, detail: { fault, data } }));
    } catch (error) {
      this.#note.textContent = inWords(error);
    }
  }
}

customElements.define("fault-bar", FaultBar);
