// The panel of the network: one link or all of them, cut, slow, lossy, doubling; and who is split from whom.

import { FaultBar } from "/assets/components/fault-bar.js";
import { html, one, refill, write } from "/assets/dom.js";
import { ACTIONS, act, whileBusy } from "../lab.js";
import { networkWords } from "../words.js";

/** @typedef {import("../model.js").Model} Model */

const HEALED = "until healed";
const ALL = "all";
const GROUPS = ["A", "B", "C"];
const PERMILLE = 10;
/** The form's fields. A field's value times `scale` gives the `member` of a link, which is `usual` on a healthy one. */
const FIELDS = /** @type {const} */ ([
  { id: "link-delay", member: "delay_ms", scale: 1, usual: 1 },
  { id: "link-jitter", member: "jitter_ms", scale: 1, usual: 1 },
  { id: "link-loss", member: "loss", scale: PERMILLE, usual: 0 },
  { id: "link-duplicate", member: "duplicate", scale: PERMILLE, usual: 0 },
]);

export class NetworkPanel {
  #from = one("#link-from", HTMLSelectElement);
  #to = one("#link-to", HTMLSelectElement);
  #both = one("#link-both", HTMLInputElement);
  #said = one("#link-said", HTMLElement);
  #split = one("#split", HTMLFormElement);
  /** @type {Model} */
  #model;
  #shown = "";
  /** @type {Set<string>} the ids of the fields that the user has typed in since the last change */
  #typed = new Set();

  /** @param {Model} model */
  constructor(model) {
    this.#model = model;
    const all = { lasts: HEALED, url: ACTIONS };
    one("#link-faults", FaultBar).offer(
      [
        { ...all, label: "Lose 30 %", effect: "of all messages", body: { action: "link", loss: 300 } },
        { ...all, label: "Slow", effect: "80 ms ± 20 ms everywhere", body: { action: "link", delay_ms: 80, jitter_ms: 20 } },
        { ...all, label: "Double", effect: "30 % come twice", body: { action: "link", duplicate: 300 } },
      ],
    );
    for (const button of document.querySelectorAll("#link-form button")) {
      if (button instanceof HTMLButtonElement) button.addEventListener("click", () => void this.#press(button));
    }
    for (const select of [this.#from, this.#to]) select.addEventListener("change", () => this.#fill());
    for (const { id } of FIELDS) one(`#${id}`, HTMLInputElement).addEventListener("input", () => this.#typed.add(id));
    this.#split.addEventListener("submit", (event) => {
      event.preventDefault();
      void this.#partition();
    });
  }

  show() {
    const ids = this.#model.ids;
    if (ids.join() !== this.#shown) this.#rebuild(ids);
    this.#fill();
    write(one("#links", HTMLElement), networkWords(this.#model.links));
  }

  /** @param {readonly number[]} ids */
  #rebuild(ids) {
    this.#shown = ids.join();
    for (const [select, fallback] of /** @type {[HTMLSelectElement, number | undefined][]} */ ([[this.#from, ids[0]], [this.#to, ids[1]]])) {
      const before = select.value;
      select.replaceChildren(html("option", { value: ALL }, "all nodes"), ...ids.map((id) => html("option", { value: id }, `n${id}`)));
      select.value = ids.map(String).includes(before) || before === ALL ? before : String(fallback ?? ALL);
    }
    const groups = one("#split-groups", HTMLElement);
    const chosen = new Map([...groups.querySelectorAll("input")].filter(({ checked }) => checked).map(({ name, value }) => [name, value]));
    refill(
      groups,
      ...ids.map((id, place) =>
        html(
          "div",
          { role: "radiogroup", "aria-label": `Group of n${id}`, class: "group-row" },
          html("span", {}, `n${id}`),
          ...GROUPS.map((group) =>
            html("label", { class: "preset" }, html("input", { type: "radio", name: `group-${id}`, value: group, checked: group === (chosen.get(`group-${id}`) ?? (place < 2 ? "A" : "B")) }), html("span", {}, group)),
          ),
        ),
      ),
    );
  }

  /** Shows the chosen links' values in the fields that the user has left alone. A field is empty where they differ. */
  #fill() {
    const links = this.#chosenLinks();
    for (const { id, member, scale, usual } of FIELDS) {
      if (this.#typed.has(id)) continue;
      const values = new Set(links.map((link) => (link[member] ?? usual) / scale));
      const text = values.size === 1 ? [...values].join() : "";
      const field = one(`#${id}`, HTMLInputElement);
      if (field.value !== text) field.value = text;
    }
  }

  #chosenLinks() {
    const nodesOf = (/** @type {HTMLSelectElement} */ { value }) => (value === ALL ? this.#model.ids : [Number(value)]);
    const links = [];
    for (const from of nodesOf(this.#from)) {
      for (const to of nodesOf(this.#to)) {
        if (from !== to) links.push(this.#model.links.get(`${from}>${to}`) ?? {});
      }
    }
    return links;
  }

  /** @param {HTMLButtonElement} button */
  async #press(button) {
    const [from, to] = [this.#from, this.#to].map(({ value }) => (value === ALL ? undefined : Number(value)));
    await whileBusy(button, this.#said, "…", async () => {
      if (button.dataset.do === "change") return this.#change(from, to);
      if (from === undefined || to === undefined) return "To cut or mend, choose two nodes; to cut more, split the network below";
      return (await act({ action: button.dataset.do, from, to, both: this.#both.checked })).text;
    });
  }

  /**
   * @param {number | undefined} from
   * @param {number | undefined} to
   */
  async #change(from, to) {
    /** @type {Record<string, number>} */
    const fares = {};
    for (const { id, member, scale } of FIELDS) {
      if (!this.#typed.has(id)) continue;
      const text = one(`#${id}`, HTMLInputElement).value.trim();
      const label = one(`label[for=${id}]`, HTMLLabelElement).textContent;
      // The lab counts whole milliseconds, and tenths of a percent.
      if (scale === 1 && !/^\d+$/.test(text)) return `Nothing was set. Enter a whole number in “${label}”, such as 40`;
      if (!/^\d+([.,]\d)?$/.test(text)) return `Nothing was set. Enter a number with at most one decimal in “${label}”, such as 2.5`;
      fares[member] = Math.round(Number(text.replace(",", ".")) * scale);
    }
    if (this.#typed.size === 0) return "Enter a new value first";
    const { text } = await act({ action: "link", from, to, ...fares });
    if (this.#both.checked && from !== to) await act({ action: "link", from: to, to: from, ...fares });
    this.#typed.clear();
    return text;
  }

  async #partition() {
    const data = new FormData(this.#split);
    const groups = GROUPS.map((group) => this.#model.ids.filter((id) => data.get(`group-${id}`) === group)).filter((group) => group.length > 0);
    await whileBusy(one("#split button", HTMLButtonElement), one("#split-said", HTMLElement), "…", async () => (await act({ action: "partition", groups })).text);
  }
}
