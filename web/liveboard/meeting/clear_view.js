// Moves the view so that a side panel covers none of the objects that were in sight.

import { keyOf } from "../core/operations.js";
import { holds, middleOf, united } from "../geometry/boxes.js";
import { isPage } from "../geometry/groups.js";
import { ZOOM_MIN } from "../geometry/view.js";

/** @typedef {import("../geometry/boxes.js").Box} Box */

const GAP_PX = 12;
/** The bars and the vote's status take this much of the top and the bottom. */
const TOP_PX = 120;
const BOTTOM_PX = 72;

/**
 * The panel grows with its list, so the whole strip below it counts as covered. On a phone, the panel lies at the bottom instead.
 * @param {import("../page/commands.js").App} app @param {HTMLElement} panel
 */
export function clearViewBeside({ editor, frame, look }, panel) {
  const { view } = editor;
  const tools = /** @type {HTMLElement} */ (frame.querySelector(".board-tools"));
  const content = contentInSight(editor);
  const room = { x0: tools.offsetLeft + tools.offsetWidth + GAP_PX, x1: panel.offsetLeft - GAP_PX };
  if (!content || room.x1 <= room.x0 || view.toCanvas(content.x1, 0)[0] <= room.x1) return;
  const fitsAcross = (room.x1 - room.x0) / ((content.x1 - content.x0) * view.scale);
  view.zoomBy(Math.max(Math.min(fitsAcross, 1), ZOOM_MIN / view.zoom));
  const [, top] = view.toCanvas(content.x0, content.y0);
  const [right, bottom] = view.toCanvas(content.x1, content.y1);
  const down = Math.max(TOP_PX - top, 0);
  const roomBelow = Math.max(view.height - BOTTOM_PX - bottom, 0);
  view.pan(room.x1 - right, Math.min(down, roomBelow));
  look(true);
}

/** The box around the objects whose middle is in sight. Pages and backgrounds do not count. @param {import("../page/commands.js").App["editor"]} editor */
function contentInSight({ view: { sight }, stage: { scene } }) {
  const objects = scene.in(sight).filter((shown) => !shown.features?.values.frame && !isPage(shown));
  const boxes = objects.map(({ operation }) => /** @type {Box} */ (scene.boxOf(keyOf(operation))));
  const isInSight = (/** @type {Box} */ box) => {
    const [x, y] = middleOf(box);
    return holds(sight, { x0: x, y0: y, x1: x, y1: y }) && box.x1 - box.x0 < sight.x1 - sight.x0;
  };
  const content = united(boxes.filter(isInSight));
  if (!content) return null;
  // The frames around the objects have their titles at the left.
  const frames = scene.in(content).filter((shown) => shown.features?.values.frame);
  const lefts = frames.map(({ operation }) => scene.boxOf(keyOf(operation))?.x0 ?? Infinity);
  return { ...content, x0: Math.min(content.x0, ...lefts.filter((left) => left >= sight.x0)) };
}
