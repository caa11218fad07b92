// Relates the pages of an earlier picture to those of today.

import { keyOf } from "../core/operations.js";
import { homesOf } from "./page_contents.js";
import { pagesOf } from "./page_order.js";
import { Scene } from "./scene.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */

/** @param {Shown[]} marks @param {import("./text_layout.js").Measure} measure */
export function sceneOf(marks, measure) {
  const scene = new Scene(measure);
  for (const shown of marks) scene.put(keyOf(shown.operation), shown);
  return scene;
}

/**
 * The marks of an earlier picture, each moved as far as its page has moved since.
 * @param {Shown[]} marks @param {import("../core/picture.js").Picture} today @param {import("./text_layout.js").Measure} measure
 * @param {(frame: Shown) => boolean} isStaying whether a page keeps today's place
 */
export function onTodaysPages(marks, today, measure, isStaying) {
  const earlier = sceneOf(marks, measure);
  const homes = homesOf(earlier, pagesOf(earlier));
  return marks.map((shown) => {
    let page = homes.get(keyOf(shown.operation))?.page;
    while (page && !isStaying(page.frame)) page = page.parent;
    const now = page && today.get(page.key);
    if (!page || !now) return shown;
    return { ...shown, dx: shown.dx + now.dx - page.frame.dx, dy: shown.dy + now.dy - page.frame.dy };
  });
}
