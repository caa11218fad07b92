// Who paints a new mark, how marks travel to the worker, and how much detail a stroke gets.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isPlainStroke, pack, unpack } from "../../web/liveboard/render/parcel.js";
import { drawStroke } from "../../web/liveboard/render/strokes.js";
import { Tiles } from "../../web/liveboard/render/tiles.js";

class Bitmap {
  close() {}
}
class Canvas {
  getContext = () => ({ drawImage() {} });
  transferToImageBitmap = () => new Bitmap();
}
Object.assign(globalThis, { ImageBitmap: Bitmap, OffscreenCanvas: Canvas });

const BOX = { x0: 10, y0: 10, x1: 20, y1: 20 };
/** @type {any} */
const VIEW = { scale: 1, ratio: 1, originLeft: 0, originTop: 0 };

/** One finished tile, with a worker that answers when the test says so. */
function oneTile() {
  /** @type {{part: any, done: (bitmap: Bitmap) => void}[]} */
  const jobs = [];
  /** @type {string[]} */
  const painted = [];
  let next = 0;
  /** @type {any} */
  const renderer = {
    draw(/** @type {any} */ part, /** @type {any} */ done) {
      // The layer for zooming out gets no answers that count.
      if (part.scale === 1) jobs.push({ part, done });
      else queueMicrotask(() => done(new Bitmap()));
      next += 1;
      return next;
    },
  };
  /** @type {any} */
  const painter = { draw: (/** @type {unknown} */ _, /** @type {string} */ key) => painted.push(key) };
  /** @type {any} */
  const context = new Proxy(
    { canvas: { width: 100, height: 100 } },
    { get: (own, name) => Reflect.get(own, name) ?? (() => {}) },
  );
  const tiles = new Tiles(renderer, painter, /** @type {any} */ (String), () => {});
  const desk = {
    tiles,
    painted,
    /** Draws a frame, and returns the keys that the worker is to add: "all" for the whole tile. */
    async frame() {
      await null;
      tiles.draw(context, VIEW);
      return jobs.map(({ part }) => (part.beneath ? part.only : "all"));
    },
    answer: () => jobs.shift()?.done(new Bitmap()),
    add: (/** @type {string[]} */ keys, isOnTop = true) =>
      tiles.change(keys.map((key) => ({ key, box: BOX, isOnTop }))),
  };
  tiles.draw(context, VIEW);
  desk.answer();
  return desk;
}

/** @param {string} name */
const batch = (name) => Array.from({ length: 500 }, (_, at) => `${name}${at}`);

test("the page paints a single new mark itself", async () => {
  const { add, frame, painted } = oneTile();
  add(["own"]);
  assert.deepEqual([await frame(), painted], [[], ["own"]]);
});

test("the worker adds each mark of a board's batches once, and the page paints none", async () => {
  const { tiles, add, frame, answer, painted } = oneTile();
  add(batch("a"));
  assert.deepEqual(await frame(), [batch("a")]);
  add(batch("b"));
  add(batch("c"));
  answer();
  assert.deepEqual(await frame(), [[...batch("b"), ...batch("c")]]);
  assert.ok(!tiles.isWhole);
  answer();
  assert.deepEqual([await frame(), painted, tiles.isWhole], [[], [], true]);
});

test("a mark drawn while a batch waits shows at once, and the tile is drawn anew in order", async () => {
  const { add, frame, painted } = oneTile();
  add(batch("a"));
  add(["own"]);
  assert.deepEqual([painted, await frame()], [["own"], ["all"]]);
});

test("a mark drawn while the worker adds a batch is painted again on the result", async () => {
  const { add, frame, answer, painted } = oneTile();
  add(batch("a"));
  await frame();
  add(["own"]);
  answer();
  assert.deepEqual([painted, await frame()], [["own", "own"], []]);
});

test("a change beneath the top while the worker adds a batch has the tile drawn anew", async () => {
  const { add, frame, answer } = oneTile();
  add(batch("a"));
  await frame();
  add(["a7"], false);
  answer();
  assert.deepEqual(await frame(), ["all"]);
});

/** @param {number} seq @param {number[]} points @param {number[] | null} pressures @returns {any} */
function stroke(seq, points, pressures) {
  const style = { color: 0x123456, size: 24, opacity: 60 };
  const shape = { points: Int32Array.from(points), pressures: pressures && Uint8Array.from(pressures) };
  const operation = { kind: "stroke", tool: "pen", site: "ab", seq, lamport: 2 ** 40 + seq, ...style, ...shape };
  return { operation, dx: -5, dy: 2 ** 33, ...style, fill: null, removed: [], features: null };
}

test("plain strokes reach the worker unchanged", () => {
  const strokes = [stroke(1, [1, -2, 3, 4], null), stroke(2, [-(2 ** 30), 2 ** 30], [255]), stroke(3, [5, 6], [0])];
  assert.deepEqual(
    unpack(structuredClone(pack(strokes))),
    strokes.map((each, at) => [`ab:${at + 1}`, each]),
  );
});

test("a stroke with erased points, features or fractions is not plain", () => {
  const plain = stroke(1, [1, 2], null);
  const others = [{ removed: [[0, 1]] }, { features: {} }, { operation: { ...plain.operation, points: [0.5, 1] } }];
  assert.ok(isPlainStroke(plain));
  for (const other of others) assert.ok(!isPlainStroke({ ...plain, ...other }));
});

test("a stroke gets curves when it is large, and becomes a line with fewer points when it is thinner than a pixel", () => {
  const points = Array.from({ length: 30 }, (_, at) => [28 * at, Math.round(40 * Math.sin(at / 2))]).flat();
  const shown = stroke(1, points, Array(30).fill(128));
  const callsAt = (/** @type {number} */ scale) => {
    /** @type {string[]} */
    const calls = [];
    const context = new Proxy({}, { get: (_, name) => () => calls.push(String(name)) });
    drawStroke(/** @type {any} */ (context), shown.operation, shown, "#000", scale);
    return calls;
  };
  const [large, usual, thin] = [callsAt(8), callsAt(1 / 8), callsAt(1 / 80)];
  assert.deepEqual([large.at(-1), usual.at(-1), thin.at(-1)], ["fill", "fill", "stroke"]);
  assert.ok(large.filter((name) => name === "quadraticCurveTo").length > 60);
  assert.ok(usual.filter((name) => name === "lineTo").length > 30);
  assert.ok(thin.length < 15);
});
