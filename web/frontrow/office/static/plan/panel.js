// The fields beside the plan: they show what is selected, and change it.

import { button, html, refill } from "/assets/dom.js";
import { codeFor } from "./draft.js";
import { bendOf } from "./layout.js";
import { isMarked, mark, readNumber } from "./marks.js";
import { amountOf } from "./typed.js";

/** @typedef {import("./editor-state.js").EditorState} EditorState */
/** @typedef {import("./draft.js").Tier} Tier */
/** @typedef {{item: HTMLLIElement, name: HTMLInputElement, price: HTMLInputElement, remove: HTMLButtonElement}} TierRow */

/**
 * @template {HTMLElement} [Kind=HTMLInputElement]
 * @param {string} id
 */
export function part(id) {
  const found = document.getElementById(id);
  if (!found) throw new Error(`there is no #${id}`);
  return /** @type {Kind} */ (/** @type {unknown} */ (found));
}

/** @type {EventTarget | null} The field with a text that it has not reported as a change yet. */
let typedIn = null;

export class Panel {
  #desk;
  #words;
  /** What the lists of categories show. */
  #shownTiers = "";
  /** @type {object | null} Undo and an opened file replace the draft, with all its categories. */
  #shownDraft = null;
  /** @type {object | null} */
  #shownSelection = null;
  /** @type {WeakMap<Tier, string>} the typed names that were refused */
  #refusedNames = new WeakMap();
  /** @type {WeakMap<Tier, string>} the typed prices that were refused */
  #refusedPrices = new WeakMap();
  /** @type {WeakMap<Tier, TierRow>} A category keeps its fields, because the cursor may be in one of them. */
  #rows = new WeakMap();

  /**
   * @param {EditorState} desk
   * @param {DOMStringMap} words
   */
  constructor(desk, words) {
    this.#desk = desk;
    this.#words = words;
    const onChange = (/** @type {string} */ id, /** @type {(value: string) => void} */ change) => part(id).addEventListener("change", () => change(part(id).value.trim()));
    addEventListener("input", ({ target }) => (typedIn = target), true);
    for (const end of ["change", "focusout"]) addEventListener(end, () => (typedIn = null), true);
    // Somebody may have typed a name before this module arrived.
    desk.draft.name ||= part("plan-name").value.trim();
    onChange("plan-name", () => this.takeName());
    onChange("plan-currency", (value) => this.#takeCurrency(value.toUpperCase()));
    onChange("seat-section", (value) => this.isFilled("seat-section") && desk.set({ section: value }));
    onChange("seat-tier", (value) => desk.set({ tier: value }));
    onChange("seat-kind", (value) => desk.set({ kind: /** @type {"standard"} */ (value) }));
    onChange("seat-blocked", (value) => desk.set({ blocked: value === "yes" }));
    const ofArea = (/** @type {object} */ values) => desk.area && desk.change(() => Object.assign(desk.area ?? {}, values));
    onChange("area-name", (value) => this.isFilled("area-name") && ofArea({ name: value }));
    onChange("area-capacity", () => {
      const capacity = readNumber(part("area-capacity"));
      if (capacity !== null) ofArea({ capacity });
    });
    onChange("area-tier", (value) => ofArea({ tier: value }));
    desk.addEventListener("change", () => this.show());
    this.show();
  }

  /** Takes the name from its field. The field only reports a change when it loses the focus. */
  takeName() {
    const name = part("plan-name").value.trim();
    if (name !== this.#desk.draft.name) this.#desk.change(() => (this.#desk.draft.name = name));
  }

  /** The marked fields whose text belongs into the plan. The fields of tools do not count. */
  get refused() {
    const fields = [part("seat-section"), part("area-name"), part("area-capacity"), part("plan-currency"), ...part("plan-tiers").querySelectorAll("input")];
    return fields.filter(isMarked);
  }

  /** Whether a field has a text. Marks it otherwise. @param {string} id */
  isFilled(id) {
    return mark(part(id), part(id).value.trim() ? "" : (this.#words["empty"] ?? ""));
  }

  show() {
    const { draft, selected, area, rows, isSaved } = this.#desk;
    fill("plan-name", draft.name);
    if (selected !== this.#shownSelection) for (const id of ["seat-section", "area-name", "area-capacity"]) mark(part(id), "");
    this.#shownSelection = selected;
    if (draft !== this.#shownDraft) mark(part("plan-currency"), "");
    fill("plan-currency", draft.currency);
    part("plan-saved").textContent = isSaved ? "" : (this.#words["unsaved"] ?? "");
    this.#showTiers();
    const [first] = selected;
    part("plan-selected").textContent = (first ? this.#words["count"] : this.#words["nothing"])?.replace("{seats}", String(selected.size)).replace("{rows}", String(rows.length)) ?? "";
    for (const field of part("panel-seats").querySelectorAll("input, select, button")) /** @type {HTMLInputElement} */ (field).disabled = !first && field.getAttribute("data-do") !== "remove";
    if (first) {
      fill("seat-section", first.section);
      // Empty for seats of several categories, so that each of them can be chosen for all.
      part("seat-tier").value = [...selected].every((seat) => seat.tier === first.tier) ? first.tier : "";
      part("seat-kind").value = first.kind;
      part("seat-blocked").value = first.blocked ? "yes" : "";
      if (document.activeElement !== part("shape-bend")) fill("shape-bend", bendOf(rows[0] ?? [], draft.stage).toFixed(1));
    }
    part("area-fields").hidden = !area;
    if (area) {
      fill("area-name", area.name);
      fill("area-capacity", String(area.capacity));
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
    if (shown === this.#shownTiers && draft === this.#shownDraft) return;
    this.#shownDraft = draft;
    this.#shownTiers = shown;
    for (const list of document.querySelectorAll("select[data-tiers]")) {
      const { value } = /** @type {HTMLSelectElement} */ (list);
      list.replaceChildren(...draft.tiers.map((tier) => new Option(tier.name, tier.code, false, tier.code === value)));
    }
    const items = draft.tiers.map((tier) => this.#showTier(tier, used.has(tier.code)));
    const list = part("plan-tiers");
    const isSame = items.length === list.children.length && items.every((item, at) => item === list.children[at]);
    if (!isSame) refill(list, ...items);
  }

  /**
   * @param {Tier} tier
   * @param {boolean} isUsed
   */
  #showTier(tier, isUsed) {
    const row = this.#rows.get(tier) ?? this.#newRow(tier);
    const { item, name, price, remove } = row;
    name.ariaLabel = `${this.#words["category"]}: ${tier.name}`;
    price.ariaLabel = `${this.#words["price"]}: ${tier.name}`;
    remove.ariaLabel = `${this.#words["remove"]}: ${tier.name}`;
    remove.disabled = isUsed || this.#desk.draft.tiers.length === 1;
    put(name, this.#refusedNames.get(tier) ?? tier.name);
    put(price, this.#refusedPrices.get(tier) ?? (tier.price / 10 ** this.#decimals).toFixed(this.#decimals));
    this.#showFaults(tier, row);
    return item;
  }

  /** @param {Tier} tier */
  #newRow(tier) {
    const name = html("input", { maxlength: 80 });
    const price = html("input", { inputmode: "decimal" });
    const remove = button("×", () => this.#desk.change(() => (this.#desk.draft.tiers = this.#desk.draft.tiers.filter((each) => each !== tier))));
    const row = { item: html("li", {}, name, price, remove), name, price, remove };
    name.addEventListener("change", () => {
      this.#desk.change(() => this.#takeTierName(tier, name.value.trim()));
      this.#showFaults(tier, row);
    });
    price.addEventListener("change", () => {
      this.#desk.change(() => this.#takePrice(tier, price.value));
      this.#showFaults(tier, row);
    });
    this.#rows.set(tier, row);
    return row;
  }

  /** @param {Tier} tier @param {TierRow} row */
  #showFaults(tier, { name, price }) {
    const nameFault = this.#words[name.value.trim() ? "nameTaken" : "empty"] ?? "";
    const priceFault = this.#words["noAmount"]?.replace("{currency}", this.#desk.draft.currency) ?? "";
    mark(name, this.#refusedNames.has(tier) ? nameFault : "");
    mark(price, this.#refusedPrices.has(tier) ? priceFault : "");
  }

  /** @returns {number} */
  get #decimals() {
    return JSON.parse(this.#words["decimals"] ?? "{}")[this.#desk.draft.currency] ?? 2;
  }

  /** @param {Tier} tier @param {string} name */
  #takeTierName(tier, name) {
    const isTaken = this.#desk.draft.tiers.some((each) => each !== tier && each.name.toLowerCase() === name.toLowerCase());
    this.#refusedNames.delete(tier);
    if (name === "" || (isTaken && name !== tier.name)) this.#refusedNames.set(tier, name);
    else tier.name = name;
  }

  /** @param {Tier} tier @param {string} text */
  #takePrice(tier, text) {
    const price = amountOf(text, this.#decimals);
    this.#refusedPrices.delete(tier);
    if (price === null) this.#refusedPrices.set(tier, text);
    else tier.price = price;
  }

  /** Prices keep their numbers, as they do under a performance's Prices. @param {string} currency */
  #takeCurrency(currency) {
    const isKnown = this.#words["currencies"]?.split(" ").includes(currency);
    if (!mark(part("plan-currency"), isKnown ? "" : (this.#words["noCurrency"] ?? ""))) return;
    const { draft } = this.#desk;
    const unit = 10 ** this.#decimals;
    this.#desk.change(() => {
      draft.currency = currency;
      for (const tier of draft.tiers) this.#takePrice(tier, this.#refusedPrices.get(tier) ?? String(tier.price / unit));
    });
  }
}

/**
 * Shows a value in a field, unless a refused text there waits for its correction.
 * @param {string} id
 * @param {string} value
 */
function fill(id, value) {
  if (!isMarked(part(id))) put(part(id), value);
}

/**
 * Shows a value in a field, unless somebody is typing there.
 * @param {HTMLInputElement} field
 * @param {string} value
 */
function put(field, value) {
  if (field !== typedIn && field.value !== value) field.value = value;
}
