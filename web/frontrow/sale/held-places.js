// The held or bought places with their prices, and a choice of reductions for each.

import { html, one, refill, write } from "/assets/dom.js";
import { money } from "./money.js";
import { say } from "./words.js";

/** @typedef {import("./plan.js").Plan} Plan */
/** @typedef {import("./sale.js").Sale} Sale */
/** @typedef {{label: string, tier: number, count: number}} Place `count` standing places, or one seat */

export class HeldPlaces {
  #list;
  #plan;
  #onChoose;
  /** @type {{place: Place, price: HTMLElement, select: HTMLSelectElement | null}[]} */
  #rows = [];
  /** What the rows were built for. They stay while it does, so an open choice keeps the focus. */
  #built = "";

  /**
   * @param {HTMLElement} list
   * @param {Plan} plan
   * @param {((reductions: string[], sum: number) => void) | null} onChoose null offers no choice
   */
  constructor(list, plan, onChoose) {
    this.#list = list;
    this.#plan = plan;
    this.#onChoose = onChoose;
  }

  /** @param {Sale} sale */
  show(sale) {
    const built = this.#onChoose === null ? `${sale.token} ${sale.reductions}` : sale.token;
    if (built !== this.#built) this.#build(sale);
    this.#built = built;
    for (const [at, { place, price, select }] of this.#rows.entries()) {
      const reduction = sale.reductions[at] ?? "";
      const amount = this.#priceOf(place, reduction);
      write(price, amount === null ? "" : money(amount, sale.currency));
      if (select === null) continue;
      // A reduction that the organiser has removed leaves the choice empty, so any other counts as a change.
      select.value = reduction;
      select.disabled = sale.order !== "" || sale.isOrderSent;
      for (const option of select.options) {
        const taken = sale.reductions.filter((name, other) => name === option.value && other !== at).length;
        option.disabled = taken >= Number(option.dataset.most);
      }
    }
    for (const item of this.#list.querySelectorAll("[data-sum]")) item.remove();
    this.#list.append(...sumsOf(sale, this.#rows.length));
  }

  /** @param {Sale} sale */
  #build(sale) {
    const items = this.#placesOf(sale).map((place, at) => ({ place, item: this.#item(place, sale, at) }));
    this.#rows = items.map(({ place, item }) => ({
      place,
      price: one(".figure", HTMLElement, item),
      select: item.querySelector("select"),
    }));
    refill(this.#list, ...items.map(({ item }) => item));
  }

  /**
   * @param {Sale} sale
   * @returns {Place[]} in the order of the hold
   */
  #placesOf(sale) {
    const plan = this.#plan;
    const area = plan.areas.find(({ id }) => id === sale.area);
    if (area === undefined) {
      const positions = sale.seats.flatMap((id) => plan.positionOf.get(id) ?? []);
      return positions.map((position) => ({
        label: plan.labelOf(position),
        tier: plan.tierAt(position),
        count: 1,
      }));
    }
    const { name, tier } = area;
    if (!plan.tiers[tier]?.reductions?.length)
      return [{ label: `${sale.quantity} × ${name}`, tier, count: sale.quantity }];
    return Array.from({ length: sale.quantity }, (_, at) => ({
      label: `${name}, ${say("Ticket {n}", { n: at + 1 })}`,
      tier,
      count: 1,
    }));
  }

  /**
   * @param {Place} place
   * @param {Sale} sale
   * @param {number} at
   */
  #item(place, sale, at) {
    const tier = this.#plan.tiers[place.tier];
    const names = [tier?.price === null ? "" : tier?.name, this.#onChoose === null ? sale.reductions[at] : ""];
    const kind = html("small", { class: "soft" }, ` ${names.filter(Boolean).join(", ")}`);
    const swatch = html("i", { class: "swatch", "data-tier": place.tier % 6 });
    const name = html("span", { class: "basket-name" }, swatch, html("span", {}, place.label, kind));
    const item = html("li", {}, name, html("span", { class: "figure" }));
    if (this.#onChoose === null || !tier?.reductions?.length) return item;
    /** @type {{name: string, price: number, per_order_max?: number}[]} */
    const prices = [{ name: "", price: tier.price ?? 0 }, ...tier.reductions];
    const options = prices.map(({ name, price, per_order_max: n }) => {
      const parts = [name || say("Full price"), money(price, sale.currency), n && say("at most {n} per order", { n })];
      return html("option", { value: name, "data-most": n ?? Infinity }, parts.filter(Boolean).join(" · "));
    });
    const label = say("Price for {place}", { place: place.label });
    const select = html("select", { class: "basket-reduction", "aria-label": label }, ...options);
    select.addEventListener("change", () => this.#choose());
    item.append(select);
    return item;
  }

  #choose() {
    const reductions = this.#rows.map(({ select }) => select?.value ?? "");
    this.#onChoose?.(reductions, this.sumOf(reductions));
  }

  /** What the listed places cost before a voucher. @param {string[]} reductions */
  sumOf(reductions) {
    const prices = this.#rows.map(({ place }, at) => this.#priceOf(place, reductions[at] ?? "") ?? 0);
    return prices.reduce((all, price) => all + price, 0);
  }

  /**
   * @param {Place} place
   * @param {string} reduction
   * @returns {number | null} null where the event has no prices
   */
  #priceOf(place, reduction) {
    const tier = this.#plan.tiers[place.tier];
    const price = tier?.reductions?.find(({ name }) => name === reduction)?.price ?? tier?.price ?? null;
    return price === null ? null : price * place.count;
  }
}

/**
 * The lines below the places: the voucher and the total.
 * @param {Sale} sale
 * @param {number} rows
 */
function sumsOf(sale, rows) {
  const line = (/** @type {string} */ name, /** @type {string} */ figure, kind = "") =>
    html("li", { class: kind, "data-sum": "" }, html("span", {}, name), html("span", { class: "figure" }, figure));
  const lines = [];
  if (sale.discount > 0) {
    lines.push(line(`${say("Voucher code")} ${sale.voucher}`, `−${money(sale.discount, sale.currency)}`));
  }
  if (sale.discount > 0 || (rows > 1 && (sale.price > 0 || sale.reductions.some(Boolean)))) {
    lines.push(line(say("Total"), money(sale.price, sale.currency), "basket-sum"));
  }
  return lines;
}
