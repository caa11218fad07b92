// On random boards, a PDF has each page once, at its size, and every object is whole on a sheet.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Replica } from "../../web/liveboard/client/replica.js";
import { withSettings } from "../../web/liveboard/client/settings.js";
import { keyOf } from "../../web/liveboard/core/operations.js";
import { paperSettings } from "../../web/liveboard/formats/paper.js";
import { sheetsOf } from "../../web/liveboard/formats/sheets.js";
import { grown, holds } from "../../web/liveboard/geometry/boxes.js";
import { pagesOf } from "../../web/liveboard/geometry/page_order.js";
import { Scene } from "../../web/liveboard/geometry/scene.js";

const SEEDS = Number(process.env.SEEDS ?? 100);
const WIDTH = 6728;
const HEIGHT = 9516;
const STEP = HEIGHT + 512;
const SHAPE = { kind: "shape", form: "rectangle", color: 0, size: 8, opacity: 100, fill: 0 };
const IMAGE = { kind: "image", type: "image/webp", sha256: "a".repeat(64), fileBytes: 1, width: WIDTH, height: HEIGHT };

/** A4 and A3 are equally large on the board. */
function page(at, width_pt = 595, height_pt = 842) {
  const set = { locked: 1, groupName: `Page ${at}` };
  const y = at * STEP;
  return [
    { ...IMAGE, x: 0, y, set: { ...set, ...paperSettings({ width_pt, height_pt }) } },
    { ...SHAPE, x0: 0, y0: y, x1: WIDTH, y1: y + HEIGHT, set: { ...set, frame: 1, words: set.groupName } },
  ];
}

function sceneOf(marks) {
  const replica = new Replica(() => ({ site: "a".repeat(16), token: "" }));
  for (const body of withSettings(marks, replica)) replica.make(body);
  const scene = new Scene((text, size) => (text.length * size) / 2);
  for (const shown of replica.picture.shown()) scene.put(keyOf(shown.operation), shown);
  return scene;
}

function randomMarks(seed) {
  let state = seed + 1;
  const below = (limit) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % limit;
  };
  return Array.from({ length: 1 + below(60) }, () => {
    const reach = [2, 4, 60][below(3)] * WIDTH;
    const x0 = below(reach) - reach / 2;
    const y0 = below(4 * STEP) - STEP / 2;
    const side = [500, 3000, 30_000][below(3)];
    const set = below(20) ? {} : { frame: 1, words: "Drawn" };
    return { ...SHAPE, color: 1, x0, y0, x1: x0 + 1 + below(side), y1: y0 + 1 + below(side), set };
  });
}

test("every object is whole on a sheet, and no sheet has a page's border or another size", () => {
  for (let seed = 0; seed < SEEDS; seed += 1) {
    const scene = sceneOf([...page(0), ...page(1), ...page(2), ...randomMarks(seed)]);
    const sheets = sheetsOf(scene, pagesOf(scene), false);
    for (const shown of scene.marks()) {
      const box = scene.boxOf(keyOf(shown.operation));
      const isBorder = Boolean(shown.features?.words.startsWith("Page"));
      const showing = sheets.flatMap(({ view, layers }) =>
        layers.filter(({ marks }) => marks.includes(shown)).map((layer) => [view, layer.box]),
      );
      if (isBorder) assert.deepEqual(showing, [], `seed ${seed}`);
      else
        assert.ok(
          showing.some((boxes) => boxes.every((each) => holds(grown(each, 1), box))),
          `seed ${seed}`,
        );
    }
    for (const picture of pagesOf(scene).flatMap((each) => each.picture ?? [])) {
      const own = sheets.filter(({ kind, layers }) => kind.endsWith("page") && layers.at(-1).marks.includes(picture));
      assert.deepEqual(
        own.map(({ paper }) => paper.width),
        [595],
        `seed ${seed}`,
      );
    }
  }
});

test("a blank page has the size of the page before it, and nonsense counts as no size", () => {
  const [, frame] = page(2);
  const blank = { ...frame, set: { frame: 1, locked: 1, words: "Blank page" } };
  const scene = sceneOf([...page(0), ...page(1, 842, 1191), blank, ...page(3), ...page(4, "wide", -1)]);
  const papers = sheetsOf(scene, pagesOf(scene), false).map(({ paper }) => paper.width);
  assert.deepEqual(papers, [595, 842, 842, 595, 595.28]);
});

test("many scattered objects share one added sheet", () => {
  const scattered = Array.from({ length: 30 }, (_, at) => {
    const x0 = (at + 1) * 10 * WIDTH;
    return { ...SHAPE, x0, y0: 0, x1: x0 + 100, y1: 100 };
  });
  const scene = sceneOf([...page(0), ...scattered]);
  const counts = sheetsOf(scene, pagesOf(scene), false).map(({ layers }) => layers[0].marks.length);
  assert.deepEqual(counts, [1, 30]);
});
