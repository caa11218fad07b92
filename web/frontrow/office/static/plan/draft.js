// A seat plan as the editor changes it: one list of seats, each with its section, row and category. Pure.

/**
 * @typedef {object} Seat
 * @property {string} section
 * @property {string} row
 * @property {string} tier
 * @property {string} number
 * @property {number} x in metres
 * @property {number} y
 * @property {"standard" | "accessible" | "companion"} kind
 * @property {boolean} aisle_after
 * @property {boolean} blocked
 */
/** @typedef {{name: string, tier: string, capacity: number, x: number, y: number}} Area */
/** @typedef {{code: string, name: string, price: number}} Tier a price in the currency's smallest unit */
/** @typedef {{name: string, currency: string, stage: {x: number, y: number}, tiers: Tier[], seats: Seat[], areas: Area[]}} Draft */

export const FORMAT = "frontrow-venue/1";

/** @returns {Draft} */
export function emptyDraft() {
  return { name: "", currency: "EUR", stage: { x: 0, y: 0 }, tiers: [{ code: "standard", name: "Standard", price: 0 }], seats: [], areas: [] };
}

/**
 * The draft of a plan in the format of imports.
 * @param {any} plan
 * @returns {Draft}
 * @throws {TypeError} it is no such plan
 */
export function draftOf(plan) {
  /** @type {Seat[]} */
  const seats = [];
  for (const section of plan.sections ?? []) {
    for (const row of section.rows) {
      for (const seat of row.line ? lineOf(row.line) : row.seats) {
        const { number, x, y, kind = "standard", aisle_after = false, blocked = false } = seat;
        seats.push({ section: section.name, row: row.label, tier: seat.tier ?? row.tier ?? section.tier, number, x, y, kind, aisle_after, blocked });
      }
    }
  }
  const areas = (plan.areas ?? []).map((/** @type {any} */ area) => ({ x: 0, y: 0, ...area }));
  const tiers = plan.tiers.map((/** @type {Tier} */ tier) => ({ ...tier }));
  return { name: plan.name, currency: plan.currency ?? "EUR", stage: { x: 0, y: 0, ...plan.stage }, tiers, seats, areas };
}

/**
 * The plan of a draft. Sections and rows come in the order of their first seats.
 * @param {Draft} draft
 */
export function planOf(draft) {
  const sections = [...groups(draft.seats, (seat) => seat.section)].map(([name, seats]) => {
    const tier = commonest(seats.map((seat) => seat.tier));
    const rows = [...groups(seats, (seat) => seat.row)].map(([label, ofRow]) => {
      const own = commonest(ofRow.map((seat) => seat.tier));
      return { label, ...(own === tier ? {} : { tier: own }), seats: ofRow.map((seat) => ({ ...plainSeat(seat), ...(seat.tier === own ? {} : { tier: seat.tier }) })) };
    });
    return { name, tier, rows };
  });
  const areas = draft.areas.map((area) => ({ ...area, x: round(area.x), y: round(area.y) }));
  const stage = { x: round(draft.stage.x), y: round(draft.stage.y) };
  return { format: FORMAT, name: draft.name, currency: draft.currency, stage, tiers: draft.tiers, sections, areas };
}

/**
 * @template Item
 * @param {Iterable<Item>} items
 * @param {(item: Item) => string} key
 * @returns {Map<string, Item[]>} in the order of first appearance
 */
export function groups(items, key) {
  /** @type {Map<string, Item[]>} */
  const found = new Map();
  for (const item of items) {
    const name = key(item);
    const known = found.get(name);
    if (known) known.push(item);
    else found.set(name, [item]);
  }
  return found;
}

/** @param {Iterable<Seat>} seats */
export function rowsOf(seats) {
  return [...groups(seats, (seat) => JSON.stringify([seat.section, seat.row])).values()];
}

/**
 * A code for a new category that no other has.
 * @param {string} name
 * @param {Tier[]} tiers
 */
export function codeFor(name, tiers) {
  const taken = new Set(tiers.map((tier) => tier.code));
  const plain = name.normalize("NFKD").toLowerCase().replace(/[^a-z0-9]+/g, "-").replace(/^-+|-+$/g, "").slice(0, 30).replace(/-+$/, "") || "category";
  let code = plain;
  for (let n = 2; taken.has(code); n++) code = `${plain}-${n}`;
  return code;
}

/** @param {number} metres */
export function round(metres) {
  return Math.round(metres * 100) / 100;
}

/** @param {any} line */
function lineOf({ count, first = 1, start, end }) {
  const [from, to] = [{ x: 0, y: 0, ...start }, { x: 0, y: 0, ...end }];
  return Array.from({ length: count }, (_, place) => {
    const share = place / Math.max(count - 1, 1);
    return { number: String(first + place), x: round(from.x + share * (to.x - from.x)), y: round(from.y + share * (to.y - from.y)) };
  });
}

/** @param {Seat} seat */
function plainSeat({ number, x, y, kind, aisle_after, blocked }) {
  const special = { ...(kind === "standard" ? {} : { kind }), ...(aisle_after ? { aisle_after } : {}), ...(blocked ? { blocked } : {}) };
  return { number, x: round(x), y: round(y), ...special };
}

/** @param {string[]} names */
function commonest(names) {
  const counts = [...groups(names, (name) => name)].sort((a, b) => b[1].length - a[1].length);
  return counts[0]?.[0] ?? "";
}
