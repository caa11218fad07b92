import assert from "node:assert/strict";
import { createHash, createHmac, webcrypto } from "node:crypto";
import { test } from "node:test";

import { checkLottery } from "../../web/frontrow/sale/lottery.js";
import { asking, held, LAPSED, NEW, notOrdered, ordered, over, paid, refused, restored } from "../../web/frontrow/sale/sale.js";

const NOW = 1_000_000;
const HOLD = { token: "t", seats: [5, 6], price: 9000, currency: "EUR", ttl_ms: 300_000, protected: true };
const ASKED = { url: "/api/frontrow/orders/o/payment", body: { card: "ok" }, key: "k" };
const problem = (type, detail = "no") => ({ type, detail, title: "" });

const holding = asking(NEW, "holding", { ...ASKED, url: "/api/frontrow/holds" }, "…");
const mine = held(holding, HOLD, NOW);
const paying = asking(ordered(mine, { id: "o", price: 9000, currency: "EUR", left_ms: 280_000 }, NOW), "paying", ASKED, "…");

test("a hold has its time from when it was granted, an order from when it was made", () => {
  assert.equal(mine.step, "held");
  assert.equal(mine.until, NOW + 300_000);
  assert.equal(mine.asked, null);
  assert.equal(paying.until, NOW + 280_000);
  assert.equal(paying.token, "t");
});

test("a refused field or a busy host leaves the seats held", () => {
  const problem = { type: "", title: "", detail: "", status: 422, errors: [{ field: "details/email" }] };
  const sale = paid(paying, 422, problem, null);
  assert.deepEqual([sale.step, sale.token, sale.mistakes], ["held", "t", ["email"]]);
  assert.equal(notOrdered(mine, { ...problem, status: 429 }).step, "held");
});

test("an order whose time is over may have been paid elsewhere", () => {
  assert.doesNotMatch(restored({ ...paying, step: "held" }, paying.until).sentence, /not charged/);
});

test("a hold without layer 1, or apart, says so", () => {
  assert.match(held(holding, { ...HOLD, protected: false }, NOW).sentence, /^Holds are not guaranteed/);
  assert.match(held(holding, { ...HOLD, how: "apart" }, NOW).sentence, /not all side by side/);
});

for (const [type, words] of [["sold", /sold/], ["held", /holds/], ["none-together", /adjacent seats/], ["waiting-room", /turn/]]) {
  test(`a hold that is refused (${type}) goes back to the map, with a sentence`, () => {
    const sale = refused(holding, problem(type));
    assert.equal(sale.step, "choosing");
    assert.match(sale.sentence, words);
  });
}

for (const [type, status, body, words] of [
  ["limit", 409, { most: 6, owned: 5 }, /at most 6\. You have bought 5/],
  ["sold", 409, { area: 1, left: 3 }, /left in this area: 3/],
  ["not-on-sale", 409, { state: "closed", is_cancelled: true }, /is cancelled/],
  ["not-on-sale", 409, { state: "paused" }, /paused/],
  ["none-together", 409, { lacks: "wheelchair-place" }, /No wheelchair/],
  ["reduction-unknown", 422, { reduction: "Child", most: 2 }, /Child: at most 2/],
  ["sample-share", 429, {}, /your share/],
  ["", 429, {}, /Too many requests/],
  ["", 404, {}, /no longer offered/],
  ["a-future-type", 409, {}, /refused this/],
]) {
  test(`a refusal gives its reason in words that can be translated: ${words}`, () => {
    assert.match(notOrdered(mine, { ...problem(type), status, body }).sentence, words);
  });
}

test("an order that has ended says why", () => {
  const ended = (status, type, order) => paid(paying, status, { ...problem(type), body: { order } }, null);
  assert.match(ended(409, "seats-gone", { reason: "limit" }).sentence, /one buyer/);
  assert.match(ended(409, "cancelled", { reason: "the performance was cancelled" }).sentence, /performance is cancelled/);
  assert.equal(ended(402, "payment-declined", { state: "declined" }).step, "over");
});

test("the type of a problem may be an address", () => {
  assert.match(refused(holding, problem("https://example.test/problems/sold")).sentence, /sold/);
});

test("a payment that is good is done, and knows its order", () => {
  const sale = paid(paying, 200, null, { id: "b" });
  assert.deepEqual([sale.step, sale.order, sale.asked], ["done", "b", null]);
  assert.deepEqual(sale.seats, [5, 6]);
});

test("a refused card leaves hold and order, so that another card may be tried", () => {
  const sale = paid(paying, 402, problem("payment-declined"), null);
  assert.deepEqual([sale.step, sale.order, sale.token, sale.until], ["held", "o", "t", paying.until]);
  assert.match(sale.sentence, /you were not charged/);
});

for (const [status, type] of [[202, ""], [409, "in-flight"], [0, ""], [503, ""], [429, ""]]) {
  test(`an answer that decides nothing (${status} ${type}) is asked for again, under the same key`, () => {
    const sale = paid(paying, status, problem(type), null);
    assert.equal(sale.step, "paying");
    assert.deepEqual(sale.asked, ASKED);
    assert.doesNotMatch(sale.sentence, /failed|refused/);
  });
}

for (const [type, words] of [["seats-gone", /being refunded/], ["expired", /time to pay/], ["cancelled", /cancelled/]]) {
  test(`an order that ends otherwise (${type}) says what becomes of the money`, () => {
    const sale = paid(paying, 409, problem(type), null);
    assert.deepEqual([sale.step, sale.order, sale.seats], ["over", "o", []]);
    assert.match(sale.sentence, words);
  });
}

test("after a reload, a hold goes on while it has time", () => {
  assert.equal(restored(JSON.parse(JSON.stringify(mine)), NOW + 1).step, "held");
  const late = restored(mine, NOW + 300_000);
  assert.deepEqual([late.step, late.sentence], ["over", LAPSED]);
});

test("after a reload, what was under way is asked again with its key", () => {
  assert.deepEqual(restored(paying, NOW + 1e9).asked, ASKED);
  assert.equal(restored({ ...paying, asked: null }, NOW).step, "choosing");
});

test("what cannot have been kept by this page is forgotten", () => {
  for (const kept of [null, 5, "x", {}, []]) assert.deepEqual(restored(kept, NOW), NEW);
});

test("what is over keeps its order, to look it up", () => {
  assert.equal(over(paying, "x").order, "o");
});

const TICKETS = ["c0ffee00-0000-4000-8000-000000000001", "c0ffee00-0000-4000-8000-000000000002", "c0ffee00-0000-4000-8000-000000000003"];
const SEED = Buffer.from("00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff", "hex");
const sha256 = (data) => createHash("sha256").update(data).digest("hex");

function drawn() {
  const lot = (ticket) => createHmac("sha256", SEED).update(ticket).digest("hex");
  const order = [...TICKETS].sort((a, b) => (lot(a) < lot(b) ? -1 : 1));
  return {
    seed: SEED.toString("hex"),
    seed_sha256: sha256(SEED),
    entrants_sha256: sha256(TICKETS.map((ticket) => `${ticket}\n`).join("")),
    places: order.map((ticket, place) => ({ ticket, place: place + 1 })),
  };
}

const verdicts = async (draw, committed = sha256(SEED)) => (await checkLottery(draw, committed, webcrypto.subtle)).map(({ holds }) => holds);

test("a lottery that was drawn as promised is found to be", async () => {
  assert.deepEqual(await verdicts(drawn()), [true, true, true]);
  assert.deepEqual(await verdicts(drawn(), ""), [true, true, true]);
});

test("another seed, another entrant, or two places swapped: each is found", async () => {
  assert.deepEqual(await verdicts(drawn(), sha256("another")), [false, true, true]);
  const more = drawn();
  more.places.push({ ticket: "c0ffee00-0000-4000-8000-000000000004", place: 4 });
  assert.equal((await verdicts(more))[1], false);
  const swapped = drawn();
  [swapped.places[0].place, swapped.places[1].place] = [2, 1];
  assert.deepEqual(await verdicts(swapped), [true, true, false]);
});
