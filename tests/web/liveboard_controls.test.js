// Search, links, the saved state and announcements, without a browser.

import assert from "node:assert/strict";
import { test } from "node:test";

import { seeded } from "../../web/assets/random.js";
import { linksOf, urlFrom } from "../../web/liveboard/client/addresses.js";
import { attachmentsOf } from "../../web/liveboard/client/attachment_index.js";
import { linkOf } from "../../web/liveboard/client/links.js";
import { fold, rangesIn, SearchIndex } from "../../web/liveboard/client/search.js";
import { MOVER_SITE } from "../../web/liveboard/core/operations.js";
import { Picture } from "../../web/liveboard/core/picture.js";
import { describe, together } from "../../web/liveboard/page/describe.js";
import { statusOf } from "../../web/liveboard/page/status.js";

const SITE = "aaaaaaaaaaaaaaaa";

/** @param {string} text @param {...string} links values of its attachments @returns {any} */
const note = (text, ...links) => ({
  operation: { kind: "text", text },
  features: { said: links.map((value) => ({ key: "link", value })) },
});

test("search ignores the case and accents that ICU's search collation ignores", () => {
  const collator = new Intl.Collator("en", { usage: "search", sensitivity: "base" });
  const words = `cafe Café CAFÉ cafe\u0301 cave Straße STRASSE Łódź lodz smørbrød smorbrod İstanbul istanbul Việt viet
    ΟΔΟΣ οδός ёлка Елка שָׁלוֹם שלום كَتَبَ كتب ﬁn fin ｆｉｎ œuf oeuf कल काल कुल 会议 회의`.split(/\s+/);
  for (const one of words) {
    for (const other of words)
      assert.equal(fold(one) === fold(other), !collator.compare(one, other), `${one} ${other}`);
  }
});

test("a match is highlighted on the letters of the text, whatever folding did to its length", () => {
  const found = (/** @type {string} */ text, /** @type {string} */ query) =>
    rangesIn(text, fold(query)).map((range) => text.slice(...range));
  assert.deepEqual(found("😀 Große Straße, STRASSE", "strasse"), ["Straße", "STRASSE"]);
  assert.deepEqual(found("İİ cafe\u0301!", "café"), ["cafe\u0301"]);
  assert.deepEqual(found("next \n steps", "next steps"), ["next \n steps"]);
  assert.deepEqual(found("a.c abc", "a.c"), ["a.c"]);
});

test("the hits follow random typing and random changes of the board", () => {
  const chance = seeded(1);
  const word = () => Array.from({ length: Math.floor(chance() * 5) }, () => "abB"[Math.floor(chance() * 3)]).join("");
  const [index, texts] = [new SearchIndex(), new Map()];
  let query = "";
  for (let step = 0; step < 2000; step += 1) {
    const key = String(Math.floor(chance() * 20));
    if (chance() < 0.4) {
      query = chance() < 0.5 ? word() : `${query}a`;
      index.find(query);
    } else {
      texts.set(key, word());
      index.put(key, texts.get(key) ? note(texts.get(key)) : undefined);
    }
    const wanted = [...texts].filter(([, text]) => query && new RegExp(query, "i").test(text)).map(([each]) => each);
    assert.deepEqual([...index.hits].sort(), wanted.sort());
  }
});

test("only web and mail addresses become links, whoever wrote them", () => {
  const others = [
    "javascript:alert(1)",
    " JaVa\tScript:1",
    "data:text/html,x",
    "file:///x",
    "blob:https://a.example/1",
  ];
  for (const url of [...others, "tel:123", "/path", "two words", `https://a.example/${"x".repeat(2000)}`]) {
    assert.equal(urlFrom(url), "", url);
    assert.equal(linkOf(note("", JSON.stringify({ url }))), "", url);
  }
  for (const value of ["", "{", "null", '{"url":7}']) assert.equal(linkOf(note("", value)), "");
  assert.equal(linkOf(note("", '{"url":"https://a.example"}', "{}")), "");
  assert.equal(urlFrom(" a.example:8080/x?y "), "https://a.example:8080/x?y");
  assert.equal(urlFrom("localhost:3000"), "https://localhost:3000/");
  assert.equal(urlFrom("ann@a.example"), "mailto:ann@a.example");
});

test("addresses in a text end where the sentence goes on", () => {
  const text = "See https://a.example/x. (www.b.example) 请看http://c.example/y。 https://d.example/A_(b), https://";
  assert.deepEqual(linksOf(note(text, '{"url":"https://a.example/x"}')), [
    "https://a.example/x",
    "https://www.b.example/",
    "http://c.example/y",
    "https://d.example/A_(b)",
  ]);
});

test("a team's board says Saved only when nothing waits", () => {
  const calm = { isDemo: false, isViewer: false, waiting: 0, isWriting: false, isStalled: false, isRefused: false };
  const said = (/** @type {object} */ now) => statusOf({ state: "live", ...calm, ...now });
  assert.equal(said({}), "Saved");
  assert.equal(said({ isWriting: true }), "Saving …");
  assert.equal(said({ waiting: 3, isStalled: true }), "Saving 3 …");
  assert.equal(said({ waiting: 3, state: "offline" }), "Offline · 3 waiting");
  assert.equal(said({ isRefused: true }), "Not saved");
  assert.equal(said({ state: "error" }), "Stopped");
  assert.equal(said({ isDemo: true, waiting: 3 }), "Live");
});

test("attachments are found in the board's order, and a new one costs no pass over the others", () => {
  const [picture, chance] = [new Picture(), seeded(2)];
  const add = (/** @type {number} */ seq, /** @type {number} */ lamport) =>
    picture.add({ kind: "attach", site: SITE, seq, lamport, targets: [], key: `k${seq % 3}`, value: "" });
  for (let seq = 1; seq <= 300; seq += 1) {
    add(seq, Math.floor(chance() * 1000));
    if (chance() < 0.3) continue;
    assert.deepEqual(
      attachmentsOf(picture, "k1"),
      picture.attachments.filter(({ key }) => key === "k1"),
    );
  }
  let reads = 0;
  const get = (/** @type {any} */ list, /** @type {string | symbol} */ name) => {
    reads += 1;
    return list[name];
  };
  const watched = { attachments: new Proxy(picture.attachments, { get }) };
  attachmentsOf(watched, "k1");
  add(301, 2000);
  reads = 0;
  assert.equal(attachmentsOf(watched, "k1").length, 101);
  assert.ok(reads < 10, `${reads} reads`);
});

test("a place is announced as a move, without the server's repetition of it", () => {
  /** @type {any} */
  const place = { kind: "place", site: SITE, targets: [{}, {}] };
  assert.equal(describe(place), "moved 2 objects");
  assert.equal(together([place, { ...place, kind: "move", site: MOVER_SITE }]), "moved 2 objects");
  assert.equal(together([place, { ...place, kind: "move" }]), "2 moves");
});
