// Finds the shape that a line's end binds to.

import { rotationOf, middleOf, turned } from "../geometry/boxes.js";
import { uprightOf } from "../geometry/bindings.js";
import { isOpenLine } from "../geometry/shapes.js";

/** @typedef {import("../core/types.d.ts").Anchor} Anchor */

/** So near to an edge, in thousandths, a line is tied to it; farther in, to the middle. */
const MIDDLE = 250;

/** @param {import("../render/stage.js").Stage} stage @param {number} x @param {number} y in units @returns {Anchor | null} */
export function anchorAt(stage, x, y) {
  for (const shown of stage.scene.in({ x0: x, y0: y, x1: x, y1: y }).reverse()) {
    const { operation } = shown;
    if (operation.kind === "stroke" || isOpenLine(shown) || shown.features?.values.frame) continue;
    const box = uprightOf(shown, stage.measure);
    const [px, py] = turned([x, y], middleOf(box), -rotationOf(shown));
    const [across, down] = [share(px, box.x0, box.x1), share(py, box.y0, box.y1)];
    if (Math.min(across, down) < 0 || Math.max(across, down) > 1000) continue;
    const isInner = Math.abs(across - 500) < MIDDLE && Math.abs(down - 500) < MIDDLE;
    return { site: operation.site, seq: operation.seq, ...(isInner ? { x: 500, y: 500 } : { x: across, y: down }) };
  }
  return null;
}

/** @param {number} value @param {number} low @param {number} high */
const share = (value, low, high) => (high > low ? Math.round((1000 * (value - low)) / (high - low)) : 500);
