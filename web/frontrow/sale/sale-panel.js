// The sale beside the map: what is chosen, held, paid, and what was said of it.

import { html, one, setDisabled, write } from "/assets/dom.js";
import { BuyerForm } from "./buyer-form.js";
import { HeldPlaces } from "./held-places.js";
import { clock, money } from "./money.js";
import { FREE } from "./seats.js";
import { say } from "./words.js";

/** @typedef {import("./plan.js").Plan} Plan */
/** @typedef {import("./seats.js").Seats} Seats */
/** @typedef {import("./box-office.js").BoxOffice} BoxOffice */
/** @typedef {import("./sale.js").Sale} Sale */

const TICK_MS = 250;
/** At these many seconds before the end a screen reader is told. */
const WARN_S = new Set([60, 30, 10]);

export class SalePanel {
  #root;
  #plan;
  #seats;
  #office;
  #listener;
  #form;
  #lists;
  #repriced = "";
  #isOpen = true;
  #hasEnded;
  /** @type {ReturnType<typeof setInterval> | undefined} */
  #ticking;

  /**
   * @param {HTMLElement} root
   * @param {Plan} plan
   * @param {Seats} seats
   * @param {BoxOffice} office
   * @param {{onShow: (positions: number[]) => void, onChange: () => void, readPlan: () => Promise<Plan>}} listener
   */
  constructor(root, plan, seats, office, listener) {
    this.#root = root;
    this.#hasEnded = root.closest("[data-state=closed]") !== null;
    this.#plan = plan;
    this.#seats = seats;
    this.#office = office;
    this.#listener = listener;
    this.#form = new BuyerForm(office);
    this.#lists = this.#listsOf(plan);
  }

  /** @param {Plan} plan */
  #listsOf(plan) {
    const held = new HeldPlaces(one("#held-list", HTMLElement, this.#root), plan, (reductions, sum) => void this.#office.reduce(reductions, sum));
    return [held, new HeldPlaces(one("#done-list", HTMLElement, this.#root), plan, null)];
  }

  /** Reads the prices again, once per sum, if the listed ones do not add up to it. @param {Sale} sale */
  async #reprice({ token, price, discount, reductions }) {
    const sum = price + discount;
    if (this.#lists[0]?.sumOf(reductions) === sum || this.#repriced === `${token} ${sum}`) return;
    this.#repriced = `${token} ${sum}`;
    // Without an answer, the total and the pay button are still right.
    const plan = await this.#listener.readPlan().catch(() => null);
    if (plan !== null) this.#lists = this.#listsOf(plan);
    for (const list of this.#lists) list.show(this.#office.sale);
  }

  /** Listens to the customer. */
  begin() {
    write(this.#part("#most"), String(this.#seats.most));
    for (const input of this.#root.querySelectorAll('input[type="number"]')) input.setAttribute("max", String(this.#seats.most));
    one("#hold", HTMLButtonElement, this.#root).addEventListener("click", () => void this.#office.hold({ seats: [...this.#seats.chosen].map((position) => this.#plan.ids[position] ?? 0).sort((a, b) => a - b) }));
    one("#give-back", HTMLButtonElement, this.#root).addEventListener("click", () => void this.#office.giveBack());
    this.#root.querySelector("[data-again]")?.addEventListener("click", () => this.#office.startAgain());
    const best = this.#root.querySelector("#best");
    if (best instanceof HTMLFormElement) {
      this.#onSubmit(best, (values) => {
        const wish = { tier: String(values.get("tier")), count: Number(values.get("count")), accessible: values.has("accessible"), apart: values.has("apart") };
        return this.#office.best(wish);
      });
    }
    for (const form of /** @type {NodeListOf<HTMLFormElement>} */ (this.#root.querySelectorAll(".area-form"))) {
      this.#onSubmit(form, (values) => this.#office.hold({ area: Number(form.dataset.area), quantity: Number(values.get("quantity")) }));
    }
    this.#root.querySelector(".cards")?.addEventListener("change", () => this.#sayCard());
    this.#sayCard();
    this.#listChosen();
  }

  /** Nothing can be chosen to be held yet. */
  close() {
    this.#isOpen = false;
    this.#showParts("");
  }

  open() {
    this.#isOpen = true;
    this.#showParts(this.#office.sale.step);
  }

  /** @param {number} position */
  choose(position) {
    if (!this.#isOpen || this.#hasEnded) return;
    const isFree = this.#seats.states[position] === FREE && !this.#seats.own.has(position);
    if (isFree && this.#office.sale.step === "done") this.#office.startAgain();
    if (!["choosing", "over"].includes(this.#office.sale.step)) return;
    const refusal = this.#seats.toggle(position);
    const name = this.#plan.labelOf(position);
    const done = this.#seats.chosen.has(position) ? say("chosen.") : say("deselected.");
    this.#say(`${name}: ${refusal || done}`);
    this.#listChosen();
  }

  /** @param {readonly number[]} positions chosen seats that somebody else was faster at */
  lose(positions) {
    if (positions.length === 0 || this.#office.sale.step === "holding") return;
    this.#say(say("Somebody was faster: {seats}.", { seats: positions.map((position) => this.#plan.labelOf(position)).join("; ") }));
    this.#listChosen();
  }

  /** @param {number} area that was pointed at on the map */
  wantArea(area) {
    const input = this.#root.querySelector(`.area-form[data-area="${area}"] input`);
    if (input instanceof HTMLInputElement && this.#isOpen) input.focus();
  }

  /**
   * @param {Sale} sale
   * @param {Sale} before
   */
  show(sale, before) {
    const own = sale.seats.map((id) => this.#plan.positionOf.get(id) ?? -1).filter((position) => position >= 0);
    this.#seats.own.clear();
    for (const position of own) this.#seats.own.add(position);
    if (sale.step === "held" && before.step !== "held") this.#seats.chosen.clear();
    if (sale.step === "held" && before.step === "holding" && own.length > 0) this.#listener.onShow(own);
    if (sale.sentence !== before.sentence || sale.step !== before.step) this.#say(sale.sentence);
    if (sale.step === "held" && before.step === "holding") this.#sayNewPrice(sale, own);
    this.#root.setAttribute("aria-busy", String(sale.step === "holding" || sale.step === "paying"));
    for (const list of this.#lists) list.show(sale);
    if (sale.step === "held") void this.#reprice(sale);
    const buttons = /** @type {NodeListOf<HTMLButtonElement>} */ (this.#root.querySelectorAll("#pay button, #best button, .area-form button"));
    for (const button of buttons) setDisabled(button, sale.step === "paying" || sale.step === "holding");
    const pay = one("#pay-now", HTMLButtonElement, this.#root);
    write(pay, sale.step === "paying" ? say("Paying …") : sale.price > 0 ? say("Pay {price}", { price: money(sale.price, sale.currency) }) : say("Book"));
    const standing = Array.from({ length: sale.quantity }, (_, nth) => say("Ticket {n}", { n: nth + 1 }));
    this.#form.show(sale, [...own.map((position) => this.#plan.labelOf(position)), ...standing]);
    const isSimulated = sale.price > 0 && /** @type {HTMLElement} */ (this.#root).dataset.payments === "simulated";
    one(".cards", HTMLFieldSetElement, this.#root).hidden = !isSimulated;
    one(".simulated", HTMLElement, this.#root).hidden = !isSimulated;
    const receipt = one("#receipt", HTMLAnchorElement, this.#root);
    receipt.href = `/frontrow/orders/${sale.order}${location.search}`;
    one("#over-order", HTMLAnchorElement, this.#root).href = `/frontrow/orders/${sale.order}`;
    one("#over-more", HTMLElement, this.#root).hidden = sale.order === "";
    if (this.#isOpen) this.#showParts(sale.step);
    this.#countDown(sale);
    this.#listChosen();
    this.#listener.onChange();
    this.#follow(sale, before);
  }

  /**
   * The part that has the focus may just have gone: take it along.
   * @param {Sale} sale
   * @param {Sale} before
   */
  #follow(sale, before) {
    // On a phone the sale is below the map.
    if (sale.step === "held" && before.step === "holding" && this.#root.getBoundingClientRect().top > innerHeight / 2) this.#root.scrollIntoView();
    // The reason why the order or the payment failed stands above the form, which is longer than a phone.
    const hasFailed = ["held", "paying"].includes(before.step) && ["held", "over"].includes(sale.step) && sale.sentence !== "" && sale.sentence !== before.sentence;
    if (hasFailed || (before.step === "holding" && sale.step === "choosing")) this.#part("#say").scrollIntoView({ block: "nearest" });
    if (sale.step === before.step || !(document.activeElement === document.body || document.activeElement?.closest("[hidden]"))) return;
    if (sale.step === "held") one("#pay-now", HTMLButtonElement, this.#root).focus({ preventScroll: true });
    if (sale.step === "done") one("#receipt", HTMLAnchorElement, this.#root).focus({ preventScroll: true });
    if (sale.step === "choosing" || sale.step === "over") one(this.#plan.rows.length > 0 ? "#hold" : ".area-form button", HTMLButtonElement, this.#root).focus({ preventScroll: true });
  }

  /** @param {string} step "" shows none */
  #showParts(step) {
    this.#root.dataset.step = step;
    for (const part of /** @type {NodeListOf<HTMLElement>} */ (this.#root.querySelectorAll(".sale-part[data-on]"))) part.hidden = !(part.dataset.on ?? "").split(" ").includes(step);
  }

  /** @param {Sale} sale */
  #countDown(sale) {
    clearInterval(this.#ticking);
    if (sale.step !== "held" && sale.step !== "paying") return;
    const [words, ring] = [this.#part("#countdown"), this.#part("#ring")];
    let warned = -1;
    const tick = () => {
      const left_ms = sale.until - Date.now();
      write(words, clock(left_ms));
      ring.setAttribute("stroke-dasharray", `${Math.max(0, Math.min(100, (100 * left_ms) / Math.max(sale.total_ms, 1))).toFixed(1)} 100`);
      const seconds = Math.ceil(left_ms / 1000);
      if (WARN_S.has(seconds) && warned !== seconds && sale.step === "held") {
        warned = seconds;
        this.#say(say("{n} seconds left to pay.", { n: seconds }));
      }
    };
    tick();
    this.#ticking = setInterval(tick, TICK_MS);
  }

  #listChosen() {
    const chosen = [...this.#seats.chosen].sort((a, b) => a - b);
    const items = chosen.map((position) => {
      const remove = html("button", { type: "button", class: "basket-remove", "aria-label": say("Remove {seat}", { seat: this.#plan.labelOf(position) }) }, "×");
      remove.addEventListener("click", () => {
        this.choose(position);
        this.#listener.onChange();
      });
      return this.#item(position, remove);
    });
    one("#basket", HTMLOListElement, this.#root).replaceChildren(...items);
    one("#basket-empty", HTMLElement, this.#root).hidden = chosen.length > 0;
    const hold = one("#hold", HTMLButtonElement, this.#root);
    const isHolding = this.#office.sale.step === "holding";
    setDisabled(hold, chosen.length === 0 || isHolding);
    const price = this.#plan.currency === null ? "" : ` · ${money(this.#seats.price, this.#plan.currency)}`;
    const wanted = chosen.length === 0 ? say("Hold seats") : chosen.length === 1 ? say("Hold 1 seat") : say("Hold {n} seats", { n: chosen.length });
    write(hold, isHolding ? say("Holding …") : `${wanted}${price}`);
  }

  /**
   * @param {number} position
   * @param {HTMLElement} button
   */
  #item(position, button) {
    const tier = this.#plan.tiers[this.#plan.tierAt(position)];
    const swatch = html("i", { class: "swatch", "data-tier": this.#plan.tierAt(position) % 6 });
    const kind = html("small", { class: "soft" }, tier?.price === null ? "" : ` ${tier?.name ?? ""}`);
    const name = html("span", { class: "basket-name" }, swatch, html("span", {}, this.#plan.labelOf(position), kind));
    const price = html("span", { class: "figure" }, tier?.price === null ? "" : money(tier?.price ?? 0, this.#plan.currency));
    return html("li", {}, name, price, button);
  }

  #sayCard() {
    const checked = this.#root.querySelector('input[name="card"]:checked + span');
    write(this.#part("#card-says"), checked?.getAttribute("title") ?? "");
  }

  /**
   * @param {HTMLFormElement} form
   * @param {(values: FormData) => Promise<unknown>} act
   */
  #onSubmit(form, act) {
    form.addEventListener("submit", (event) => {
      event.preventDefault();
      const count = one('input[type="number"]', HTMLInputElement, form);
      if (count.value !== "" && count.validity.valid) return void act(new FormData(form));
      this.#say(say("Enter a number from 1 to {most}. For a larger group, ask the box office.", { most: this.#seats.most }));
      this.#part("#say").scrollIntoView({ block: "nearest" });
    });
  }

  /** The organiser may have changed a price since the page was loaded. @param {Sale} sale @param {number[]} own */
  #sayNewPrice(sale, own) {
    const area = this.#plan.areas.find(({ id }) => id === sale.area);
    const standing = (this.#plan.tiers[area?.tier ?? -1]?.price ?? 0) * sale.quantity;
    const shown = own.reduce((sum, position) => sum + this.#plan.priceOf(position), standing);
    if (shown !== sale.price) this.#say(`${sale.sentence} ${say("The price has changed to {price}. Check it before you pay.", { price: money(sale.price, sale.currency) })}`);
  }

  /** @param {string} selector */
  #part(selector) {
    return one(selector, Element, this.#root);
  }

  /** @param {string} words */
  #say(words) {
    write(this.#part("#say"), words);
  }
}
