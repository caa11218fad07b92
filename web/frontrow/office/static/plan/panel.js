// The fields beside the plan: they show what is selected, and change it.

import { button, html } from "/assets/dom.js";
import { codeFor } from "./draft.js";
import { bendOf } from "./layout.js";

/** @typedef {import("./editor-state.js").EditorState} EditorState */
/** @typedef {import("./draft.js").Tier} Tier */

/**
 * @template {HTMLElement} [Kind=HTMLInputElement]
 * @param {string} id
 */
export function part(id) {
  const found = document.getElementById(id);
  if (!found) throw new Error(`there is no #${id}`);
  return /** @type {Kind} */ (/** @type {unknown} */ (found));
}

/** @param {string} id */
export function numberIn(id) {
  const field = part(id);
  const value = field.valueAsNumber;
  return Number.isFinite(value) ? Math.min(Math.max(value, Number(field.min || -Infinity)), Number(field.max || Infinity)) : Number(field.defaultValue);
}

export class Panel {
  #desk;
  #words;
  /** What the lists of categories show. */
  #shownTiers = "";

  /**
   * @param {EditorState} desk
   * @param {DOMStringMap} words
   */
  constructor(desk, words) {
    this.#desk = desk;
    this.#words = words;
    const onChange = (/** @type {string} */ id, /** @type {(value: string) => void} */ change) => part(id).addEventListener("change", () => change(part(id).value.trim()));
    // Somebody may have typed a name before this module arrived.
    desk.draft.name ||= part("plan-name").value.trim();
    onChange("plan-name", () => this.takeName());
    onChange("plan-currency", (value) => desk.change(() => (desk.draft.currency = value.toUpperCase())));
    onChange("seat-section", (value) => value && desk.set({ section: value }));
    onChange("seat-tier", (value) => desk.set({ tier: value }));
    onChange("seat-kind", (value) => desk.set({ kind: /** @type {"standard"} */ (value) }));
    onChange("seat-blocked", (value) => desk.set({ blocked: value === "yes" }));
    const ofArea = (/** @type {object} */ values) => desk.area && desk.change(() => Object.assign(desk.area ?? {}, values));
    onChange("area-name", (value) => value && ofArea({ name: value }));
    onChange("area-capacity", () => ofArea({ capacity: Math.round(numberIn("area-capacity")) }));
    onChange("area-tier", (value) => ofArea({ tier: value }));
    desk.addEventListener("change", () => this.show());
    this.show();
  }

  /** Takes the name from its field. The field only reports a change when it loses the focus. */
  takeName() {
    const name = part("plan-name").value.trim();
    if (name !== this.#desk.draft.name) this.#desk.change(() => (this.#desk.draft.name = name));
  }

  show() {
    const { draft, selected, area, rows, isSaved } = this.#desk;
    part("plan-name").value = draft.name;
    part("plan-currency").value = draft.currency;
    part("plan-saved").textContent = isSaved ? "" : (this.#words["unsaved"] ?? "");
    this.#showTiers();
    const [first] = selected;
    part("plan-selected").textContent = (first ? this.#words["count"] : this.#words["nothing"])?.replace("{seats}", String(selected.size)).replace("{rows}", String(rows.length)) ?? "";
    for (const field of part("panel-seats").querySelectorAll("input, select, button")) /** @type {HTMLInputElement} */ (field).disabled = !first && field.getAttribute("data-do") !== "remove";
    if (first) {
      part("seat-section").value = first.section;
      // Empty for seats of several categories, so that each of them can be chosen for all.
      part("seat-tier").value = [...selected].every((seat) => seat.tier === first.tier) ? first.tier : "";
      part("seat-kind").value = first.kind;
      part("seat-blocked").value = first.blocked ? "yes" : "";
      if (document.activeElement !== part("shape-bend")) part("shape-bend").value = bendOf(rows[0] ?? [], draft.stage).toFixed(1);
    }
    part("area-fields").hidden = !area;
    if (area) {
      part("area-name").value = area.name;
      part("area-capacity").value = String(area.capacity);
      part("area-tier").value = area.tier;
      part("panel-areas").setAttribute("open", "");
    }
  }

  /** Add a category, and put the cursor into its name. */
  addTier() {
    const { draft } = this.#desk;
    const name = `${this.#words["category"]} ${draft.tiers.length + 1}`;
    this.#desk.change(() => draft.tiers.push({ code: codeFor(name, draft.tiers), name, price: 0 }));
    /** @type {HTMLInputElement | null} */ (part("plan-tiers").querySelector("li:last-child input"))?.select();
  }

  #showTiers() {
    const { draft } = this.#desk;
    const used = new Set([...draft.seats, ...draft.areas].map((each) => each.tier));
    const shown = JSON.stringify([draft.tiers, draft.currency, [...used]]);
    if (shown === this.#shownTiers) return;
    this.#shownTiers = shown;
    for (const list of document.querySelectorAll("select[data-tiers]")) {
      const { value } = /** @type {HTMLSelectElement} */ (list);
      list.replaceChildren(...draft.tiers.map((tier) => new Option(tier.name, tier.code, false, tier.code === value)));
    }
    part("plan-tiers").replaceChildren(...draft.tiers.map((tier) => this.#rowOf(tier, used.has(tier.code))));
  }

  /**
   * @param {Tier} tier
   * @param {boolean} isUsed
   */
  #rowOf(tier, isUsed) {
    const decimals = JSON.parse(this.#words["decimals"] ?? "{}")[this.#desk.draft.currency] ?? 2;
    const unit = 10 ** decimals;
    const field = (/** @type {string} */ label, /** @type {string} */ value, /** @type {(value: string) => void} */ change) => {
      const input = html("input", { "aria-label": `${label}: ${tier.name}` });
      input.value = value;
      input.addEventListener("change", () => this.#desk.change(() => change(input.value.trim())));
      return input;
    };
    const name = field(this.#words["category"] ?? "", tier.name, (value) => (tier.name = value || tier.name));
    const price = field(this.#words["price"] ?? "", (tier.price / unit).toFixed(decimals), (value) => {
      const sum = Math.round(Number(value.replace(",", ".")) * unit);
      if (sum >= 0) tier.price = sum;
    });
    price.inputMode = "decimal";
    const remove = () => this.#desk.change(() => (this.#desk.draft.tiers = this.#desk.draft.tiers.filter((each) => each !== tier)));
    const disabled = isUsed || this.#desk.draft.tiers.length === 1;
    return html("li", {}, name, price, button("×", remove, { disabled, "aria-label": `${this.#words["remove"]}: ${tier.name}` }));
  }
}
