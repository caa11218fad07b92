// A customer's way from the map to the receipt, as states and what takes one to the next. Pure: no clock, no requests.
//
//   choosing ──▶ holding ──▶ held ──▶ paying ──▶ done
//       ▲           │          │ ▲       │
//       └───────────┴──────────┘ └───────┤ declined
//       └──────────────────────── over ◀─┘
//
// Whatever was asked for is kept with its Idempotency-Key before it is sent: after a reload it is asked again, and the
// answer is the same.

import { say } from "./words.js";

/** @typedef {"choosing" | "holding" | "held" | "paying" | "done" | "over"} Step */
/**
 * @typedef {object} Sale
 * @property {Step} step
 * @property {string} sentence what the customer is told
 * @property {{url: string, body: any, key: string} | null} asked what is under way
 * @property {string[]} mistakes the fields that the buyer must correct, such as "email" or "holders_by_seat/17"
 * @property {string} token of the hold
 * @property {number[]} seats ids
 * @property {number | null} area
 * @property {number} quantity
 * @property {number} price after the discount
 * @property {string} voucher the accepted code, or ""
 * @property {number} discount the voucher's
 * @property {string[]} reductions a name for each place in the order of the hold; an empty or missing one is the full price
 * @property {boolean} isOrderSent the order may exist although its answer was lost, so its price can no longer change
 * @property {string | null} currency
 * @property {number} total_ms the hold's or the payment's whole time
 * @property {number} until Unix milliseconds by this browser's clock: decoration, the box office decides
 * @property {string} facts the performance's name, times and place as the buyer has seen them
 * @property {string} order id, "" before there is one; also of a booking that costs nothing
 */

/** @type {Sale} */
export const NEW = {
  step: "choosing",
  sentence: "",
  asked: null,
  mistakes: [],
  token: "",
  seats: [],
  area: null,
  quantity: 0,
  price: 0,
  voucher: "",
  discount: 0,
  reductions: [],
  isOrderSent: false,
  currency: null,
  total_ms: 0,
  until: 0,
  facts: "",
  order: "",
};

const REFUSALS = /** @type {Record<string, string>} */ ({
  sold: say("Somebody else was faster: it is sold. Choose others."),
  held: say("Somebody else holds one of these. It becomes free again if they do not pay."),
  blocked: say("One of these is not for sale. Choose others."),
  "sample-share": say("You have your share of this sample’s places. Release some, or try again later."),
  "box-office-only": say("This shop takes no payments online. Places with a price are sold at the box office."),
  "no-tax-rate": say("This sale is not open now."),
  busy: say("Many people are buying right now. Try again."),
  "waiting-room": say("It is not your turn yet."),
  "voucher-unknown": say("This voucher code is not valid for this performance."),
  "voucher-expired": say("This voucher has expired."),
  "voucher-used": say("This voucher has already been used."),
  "reduction-unknown": say("This reduction is no longer offered. Reload the page to see the current prices."),
  "amount-too-small": say("This amount is too small to pay online. Add a place, remove the voucher, or ask the box office."),
  "payment-unavailable": say("Online payment is not available right now. You were not charged, and your seats are still held. Try again in a moment."),
  "hold-lost": say("Your hold ended, and somebody else holds one of these seats now. You were not charged."),
});

/** @param {string} type a problem's */
function short(type) {
  return type.slice(type.lastIndexOf("/") + 1).replace(/^.*:/, "");
}

const CANCELLED = say("This performance is cancelled.");
const SALE_STATES = /** @type {Record<string, string>} */ ({
  draft: say("This sale is not open now."),
  paused: say("The sale is paused. Try again later."),
  "not open yet": say("The sale has not started yet."),
});
const LACKS = /** @type {Record<string, string>} */ ({
  seats: say("Not that many seats are left at this price. Try fewer seats, or another price."),
  "wheelchair-place": say("No wheelchair place is free at this price. Try another price, or ask the box office."),
});
/** Why an order has ended, by its `reason`. */
const ENDINGS = /** @type {Record<string, string>} */ ({
  "the performance was cancelled": CANCELLED,
  "the sale has ended": say("Your payment came after the end of the sale."),
  limit: say("You would have more places than one buyer may."),
  sold: say("One of these places is no longer available."),
  gone: say("One of these places is no longer available."),
});

/**
 * What a refusal is in a sentence. The API's own words are English, so they never appear.
 * @param {{type: string, status?: number, body?: Record<string, any>}} problem
 * @returns {string}
 */
export function refusal({ type, status, body = {} }) {
  const kind = short(type);
  if (body.is_cancelled) return CANCELLED;
  if (kind === "not-on-sale") return SALE_STATES[body.state] ?? say("The online sale has ended. You were not charged. Ask the box office for tickets.");
  if (kind === "none-together") return LACKS[body.lacks] ?? say("There are not that many adjacent seats at this price. Try fewer seats, split seats, or another price.");
  if (kind === "limit") return say("Places per buyer: at most {most}. You have bought {owned}, and places that you hold count too.", body);
  if (kind === "sold" && body.area) return body.left ? say("Places left in this area: {left}.", body) : say("This area is sold out.");
  if (body.reduction) return body.most ? `${body.reduction}: ${say("at most {n} per order", { n: body.most })}.` : say("{reduction} is sold at the box office only.", body);
  if (status === 404) return say("This is no longer offered. Reload the page.");
  return REFUSALS[kind] ?? (status === 429 ? say("Too many requests came from your address. Wait a moment, then try again.") : say("The box office refused this."));
}

/**
 * Something is asked for.
 * @param {Sale} sale
 * @param {Step} step
 * @param {{url: string, body: any, key: string}} asked
 * @param {string} sentence
 * @returns {Sale}
 */
export function asking(sale, step, asked, sentence) {
  return { ...sale, step, asked, sentence, mistakes: [] };
}

/**
 * The hold was granted.
 * @param {Sale} sale
 * @param {any} hold
 * @param {number} now Unix milliseconds
 * @returns {Sale}
 */
export function held(sale, hold, now) {
  const apart = hold.how === "apart" ? ` ${say("They are not all side by side: no others were left.")}` : "";
  const { token, seats, price, currency } = hold;
  const [area, quantity] = [hold.area ?? null, hold.quantity ?? 0];
  const kept = seats.length + quantity === 1 ? say("Held for you; nobody else can take it.") : say("Held for you; nobody else can take them.");
  const sentence = `${hold.protected === false ? say("Holds are not guaranteed right now: whoever pays first gets the seats.") : kept}${apart}`;
  return { ...NEW, facts: sale.facts, step: "held", sentence, token, seats, area, quantity, price, currency, total_ms: hold.ttl_ms, until: now + hold.ttl_ms };
}

/**
 * The field of a request that puts names or reductions on their seats. Standing places have only a list.
 * @param {"holders" | "reductions"} field
 * @param {string[]} values one for each place, in the order of the hold
 * @param {Sale} sale
 */
export function bySeat(field, values, { seats }) {
  if (seats.length === 0 || !values.some(Boolean)) return { [field]: values };
  return { [`${field}_by_seat`]: Object.fromEntries(seats.map((seat, at) => [seat, values[at] ?? ""])) };
}

/**
 * A voucher replaces the one before it. An empty code with no discount removes it.
 * @param {Sale} sale
 * @param {string} voucher
 * @param {number} discount
 * @returns {Sale}
 */
export function discounted(sale, voucher, discount) {
  return { ...sale, voucher, discount, price: sale.price + sale.discount - discount };
}

/**
 * Other reductions or another voucher have a new price.
 * @param {Sale} sale
 * @param {{voucher: string, reductions: string[]}} choices
 * @param {{price: number, discount: number}} quote
 * @returns {Sale}
 */
export function quoted(sale, { voucher, reductions }, { price, discount }) {
  return { ...sale, voucher, reductions, price, discount };
}

/**
 * The order is made, which lengthened the hold.
 * @param {Sale} sale
 * @param {any} order
 * @param {number} now Unix milliseconds
 * @returns {Sale}
 */
export function ordered(sale, order, now) {
  return { ...sale, order: order.id, price: order.price, currency: order.currency, total_ms: Math.max(order.left_ms, 1), until: now + order.left_ms };
}

/**
 * The order was refused. The seats stay held while the buyer can correct something.
 * @param {Sale} sale
 * @param {{type: string, detail: string, title: string, status: number}} problem
 * @returns {Sale}
 */
export function notOrdered(sale, problem) {
  const [type, open] = [short(problem.type), { ...sale, isOrderSent: false }];
  if (type.startsWith("voucher-")) return { ...discounted(open, "", 0), sentence: refusal(problem) };
  if (problem.status === 429) return { ...open, sentence: refusal(problem) };
  if (problem.status !== 422) return refused(sale, problem);
  return mistaken(open, problem);
}

/**
 * The buyer's input was refused. The seats stay held.
 * @param {Sale} sale
 * @param {{type: string, detail: string, title: string, errors?: {field: string}[]}} problem
 * @returns {Sale}
 */
function mistaken(sale, problem) {
  const type = short(problem.type);
  const mistakes = type === "nothing-to-pay" ? ["name"] : (problem.errors ?? []).map(({ field }) => field.replace("details/", ""));
  const check = mistakes.length > 0 ? say("Please correct the marked field. Your seats are still held.") : say("Check your name and e-mail address.");
  return { ...sale, step: "held", asked: null, mistakes, sentence: type in REFUSALS ? refusal(problem) : check };
}

/**
 * What was asked for was refused before anything was held, or the request was wrong.
 * @param {Sale} sale
 * @param {{type: string, detail: string, title: string}} problem
 * @returns {Sale}
 */
export function refused(sale, problem) {
  const sentence = refusal(problem);
  if (sale.step === "holding") return { ...NEW, sentence };
  return over(sale, sentence);
}

/**
 * The answer to a payment.
 * @param {Sale} sale
 * @param {number} status of the answer, 0 when there was none
 * @param {{type: string, detail: string, title: string, body?: Record<string, any>} | null} problem
 * @param {any} order the order's document, where the answer was one
 * @returns {Sale}
 */
export function paid(sale, status, problem, order) {
  if (status === 200 || status === 201) {
    const sentences = [sale.price > 0 ? say("Paid and confirmed. The seats are yours.") : say("Confirmed.")];
    const isChangeLost = order?.ignored?.some((/** @type {string} */ field) => field !== "language");
    if (isChangeLost) sentences.push(say("The order was already complete, so your changes to names and addresses were not saved. Ask the box office to change them."));
    return { ...sale, step: "done", asked: null, sentence: sentences.join(" "), order: order?.id ?? sale.order };
  }
  if (status === 202) return { ...sale, sentence: say("Not decided yet: waiting for the payment provider …") };
  const ended = problem?.body?.order ?? {};
  const why = ENDINGS[ended.reason] ?? say("The order was cancelled.");
  if (ended.state === "declined") return over(sale, say("The payment was refused, and the seats are on sale again. You were not charged."));
  if (status === 402) return { ...sale, step: "held", asked: null, sentence: say("The card was refused; you were not charged. The seats are still held for you: try another card.") };
  const type = short(problem?.type ?? "");
  if (type === "payment-unavailable" && problem !== null) return { ...sale, step: "held", asked: null, sentence: refusal(problem) };
  if (status === 422 && problem !== null) return mistaken(sale, problem);
  if (status === 409 && type === "in-flight") return { ...sale, sentence: say("The first request is still under way. Asking again …") };
  if (status === 409 && type === "seats-gone") return over(sale, `${why} ${say("Your payment is being refunded.")}`);
  if (status === 409 && type === "expired") return over(sale, say("The time to pay was over. You were not charged, and the seats are on sale again."));
  if (status === 409 && type === "cancelled") return over(sale, `${why} ${say("You were not charged.")}`);
  if (status === 0 || status === 429 || status >= 500) {
    return { ...sale, sentence: say("No answer yet, so nobody knows whether it was paid. Asking again with the same key: it is never paid twice.") };
  }
  return refused(sale, problem ?? { type: "", detail: "", title: "" });
}

/**
 * The countdown came to its end, or the hold was given back.
 * @param {Sale} sale
 * @param {string} sentence
 * @returns {Sale}
 */
export function over(sale, sentence) {
  return { ...NEW, step: "over", sentence, order: sale.order };
}

/**
 * The time is over. An order may have been paid on the provider's page meanwhile.
 * @param {Sale} sale
 * @returns {Sale}
 */
export function lapsed(sale) {
  return over(sale, sale.order === "" ? LAPSED : say("Your time is over. If you have paid, open the order details."));
}

/**
 * A kept sale as it stands at another time.
 * @param {unknown} kept
 * @param {number} now Unix milliseconds
 * @returns {Sale}
 */
export function restored(kept, now) {
  if (typeof kept !== "object" || kept === null || !("step" in kept)) return NEW;
  const sale = /** @type {Sale} */ ({ ...NEW, ...kept });
  if (sale.step === "held" && sale.until <= now) return lapsed(sale);
  // What was bought a while ago is on the page of its order.
  if (sale.step === "done" && sale.until <= now) return NEW;
  // A request that was not kept cannot be repeated.
  if ((sale.step === "holding" || sale.step === "paying") && sale.asked === null) return NEW;
  return sale;
}

export const LAPSED = say("Your time is over: the seats are on sale again. You were not charged.");
