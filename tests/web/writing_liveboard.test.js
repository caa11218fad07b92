// The figures of Liveboard's article say the truth for every choice that a reader can make.

import assert from "node:assert/strict";
import { test } from "node:test";
import { arrivalsOf, orderFigure } from "../../web/liveboard/article/figures/liveboard-order-run.js";
import { treeFigure } from "../../web/liveboard/article/figures/liveboard-tree-run.js";
import { typeExample, typingFigure } from "../../web/liveboard/article/figures/liveboard-typing-run.js";

const load = (path) => import(`../../web${path}`);
const MESSAGES = [0, 1, 2, 3, 4];
const ordersOf = (list) =>
  list.length ? list.flatMap((first, at) => ordersOf(list.toSpliced(at, 1)).map((rest) => [first, ...rest])) : [[]];
const mergedText = ({ merged }) => merged.reduce((all, { text, by }) => (by === "deleted" ? all : all + text), "");

test("every order with any one copy converges, and each naive mistake is named", async () => {
  const run = await orderFigure(load);
  let lucky = 0;
  for (const order of ordersOf(MESSAGES)) {
    for (const copies of [[], ...MESSAGES.map((message) => [message])]) {
      const { screens, narration } = run(arrivalsOf([...order, ...copies]));
      const [sent, yours, naive] = screens;
      assert.deepEqual([yours.shapes, yours.digest, yours.verdict], [sent.shapes, sent.digest, "same"]);
      assert.match(narration, naive.verdict === "same" ? /^All three/ : /The naive one (drew|dropped|kept)/);
      if (!copies.length && naive.verdict === "same") lucky += 1;
    }
  }
  // The sun precedes its move in half of the orders, and teal follows the boat and pink in a third.
  assert.equal(lucky, 120 / 2 / 3);
});

test("a held message leaves the screen behind, unless its copy arrives", async () => {
  const run = await orderFigure(load);
  for (const held of MESSAGES) {
    const arrivals = arrivalsOf(MESSAGES).map((each) => ({ ...each, isHeld: each.message === held }));
    const [sent, yours] = run(arrivals).screens;
    assert.equal(yours.verdict, "behind");
    assert.notEqual(yours.digest, sent.digest);
    assert.equal(run([...arrivals, ...arrivalsOf([held])]).screens[1].digest, sent.digest);
  }
});

test("both people's typing survives, also in a word that the other deletes", async () => {
  const newNote = await typingFigure(load);
  assert.equal(mergedText(typeExample(newNote()).run()), "Meet at the old bus station at six");
  const note = newNote();
  note.type(0, "Meet at the  at five", 12);
  note.type(1, "Meet at the sta🚂tion at five", 17);
  assert.equal(mergedText(note.run()), "Meet at the 🚂 at five");
  note.type(0, "", 0);
  note.type(0, "<b>", 3);
  assert.deepEqual(note.run().texts, ["<b>", "Meet at the sta🚂tion at five"]);
  assert.equal(mergedText(note.run()), "<b>🚂");
});

test("four questions find each damaged or missing operation", async () => {
  const run = await treeFigure(load);
  for (let damaged = 1; damaged <= 16; damaged += 1) {
    for (const isMissing of [false, true]) {
      const { levels, narration } = run(damaged, isMissing);
      assert.match(narration, new RegExp(`operation ${damaged} with 4 questions`));
      assert.deepEqual(
        levels.at(-1).map(({ differs }) => differs),
        levels.at(-1).map((_, at) => (isMissing ? at + 1 >= damaged : at + 1 === damaged)),
      );
    }
  }
});
