// The search and the list on a phone at the door.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { Choice } from "../../web/frontrow/door/choice.js";
import { matchOf, spellingsOf } from "../../web/frontrow/door/name-search.js";
import { forgetOthers, TicketList } from "../../web/frontrow/door/ticket-list.js";

const CASES = new URL("../plugins/frontrow/core/name_search_cases.json", import.meta.url);
const KEEPER = { changes: [], is_keeper: true, keeper_door: "Front" };

/** @param {Record<string, string>} items @returns {any} */
function storage(items = {}) {
  return Object.setPrototypeOf(items, {
    getItem: (/** @type {string} */ name) => items[name] ?? null,
    setItem: (/** @type {string} */ name, /** @type {string} */ value) => Object.assign(items, { [name]: value }),
    removeItem: (/** @type {string} */ name) => delete items[name],
  });
}

test("a name is found by the spellings that find it in the office", () => {
  for (const [name, finding, missing] of JSON.parse(readFileSync(CASES, "utf8"))) {
    const found = [...finding, ...missing].filter((typed) => matchOf(spellingsOf(typed), spellingsOf(name)) > 0);
    assert.deepEqual(found, finding);
  }
});

test("the exact seat comes first, and a ticket's number and code find it", () => {
  const list = new TicketList(storage(), 1);
  const tickets = [
    ["x", "Row A, seat 12", "Ada", ""],
    ["y", "Row A, seat 1", "Bo", ""],
  ];
  list.replace({ tickets, details: { y: { number: "3FA9-C210" } } });
  for (const words of ["A1", "3fa9 c2io", "y"]) assert.equal(list.find(words)[0]?.code, "y");
});

test("a ticket of release 0.1.1 and its reprint admit one person offline", async () => {
  const list = new TicketList(storage(), 1);
  const plain_digest = createHash("sha256").update("plain").digest("hex").slice(0, 24);
  list.replace({ tickets: [["sealed", "A 1", "", ""]], details: { sealed: { plain_digest } } });
  list.hear(list.message, KEEPER);
  assert.equal(list.decide(await list.listedCode("plain"), "Front", 1).verdict, "admitted");
  assert.equal(list.decide(await list.listedCode("sealed"), "Front", 2).verdict, "used");
});

test("a phone of release 0.1.1 sends its unsent admissions and loads all others again", () => {
  const untold = [{ code: "plain", at: 1 }];
  const old = { used: { plain: { door: "Front", at: 1 } }, untold, after: 7, isKeeper: true, keeperDoor: "Front" };
  const list = new TicketList(storage({ "frontrow:door:1": JSON.stringify(old) }), 1);
  assert.deepEqual([list.message, list.known.isKeeper], [{ after: 0, admitted: untold }, false]);
});

test("a phone keeps nothing of other performances but their unsent admissions", () => {
  const kept = storage();
  for (const id of [1, 2, 3]) {
    const list = new TicketList(kept, id);
    list.replace({ tickets: [["x", "A 1", "Ada", ""]] });
    list.hear(list.message, KEEPER);
    if (id === 2) list.decide("x", "Front", 1);
  }
  assert.deepEqual(forgetOthers(kept, 3), [{ eventId: 2, count: 1 }]);
  assert.deepEqual(Object.keys(kept).sort(), ["frontrow:door:2", "frontrow:door:3", "frontrow:door:3:list"]);
});

test("only the choice of the next performance lasts for days, and none outlasts its performance", (context) => {
  const DAY_S = 86_400;
  let day = 1;
  context.mock.method(Date, "now", () => day * DAY_S * 1000);
  const slots = [3, 5].map((id) => {
    const times = { opens_at: id * DAY_S, yields_at: (id + 1) * DAY_S, over_at: (id + 1) * DAY_S };
    return { id, title: "", is_sample: false, read_at: 1, ...times };
  });
  const phones = slots.map(({ id }) => {
    const kept = storage();
    new Choice(kept, slots).choose(id, "Front");
    return kept;
  });
  const holding = () => phones.map((kept) => new Choice(kept, slots).holds);
  assert.deepEqual(holding(), [true, true]);
  day = 2;
  assert.deepEqual(holding(), [true, false]);
  day = 4;
  assert.deepEqual(holding(), [false, true]);
});

test("a phone of release 0.1.2 goes on with tonight's performance and with no earlier one", () => {
  const now = Date.now() / 1000;
  const slots = [{ id: 2, title: "", is_sample: false, read_at: now, opens_at: 1, yields_at: 1, over_at: 2 * now }];
  for (const event of [1, 2]) {
    const kept = storage({ "frontrow:door": JSON.stringify({ event, name: "Front" }) });
    assert.equal(new Choice(kept, slots).holds, event === 2);
  }
});

test("a phone without a network knows a refunded ticket, also after a reload", () => {
  const kept = storage();
  const list = new TicketList(kept, 1);
  const tickets = ["scanned", "unseen", "valid"].map((code) => [code, "A 1", "", ""]);
  list.replace({ tickets });
  list.hear(list.message, KEEPER);
  list.note("scanned", { verdict: "invalid", reason: "refunded", door: "", at: null });
  assert.equal(new TicketList(kept, 1).decide("scanned", "Front", 1).reason, "refunded");

  // This list was read before the first refund, and after the second.
  list.replace({ tickets: [tickets[0], tickets[2]] });
  list.hear(list.message, KEEPER);
  const reloaded = new TicketList(kept, 1);
  const decisions = tickets.map(([code]) => reloaded.decide(code, "Front", 1));
  assert.deepEqual(
    decisions.map(({ verdict, reason }) => reason ?? verdict),
    ["refunded", "dropped", "admitted"],
  );

  reloaded.replace({ tickets });
  assert.equal(reloaded.decide("unseen", "Front", 2).verdict, "admitted");
});
