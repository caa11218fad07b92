// Shows a badge for each link of the marks in view. Badges are real links, so viewers and keyboards can use them.

import { html, icon } from "/assets/dom.js";
import { destinationOf, linksOf } from "../client/addresses.js";
import { keyOf } from "../core/operations.js";
import { boxOf } from "../geometry/boxes.js";
import { labelOf } from "../geometry/labels.js";
import { isOpenLine, pairsOf, pointsOf } from "../geometry/shapes.js";
import { byId } from "../page/elements.js";

/** Marks with badges at one time. More would hide the board; zooming in shows the others. */
const MARKS_MAX = 200;
/** Keeps the badges clear of the handles of a selection. */
const INSET_PX = 14;
const BELOW_PX = 10;
const ICON = "M10 14a4 4 0 0 0 5.7 0l3-3A4 4 0 0 0 13 5.3l-1 1M14 10a4 4 0 0 0-5.7 0l-3 3A4 4 0 0 0 11 18.7l1-1";

/** The attributes of an `<a>` that gives the other site neither this page nor its address. @param {string} url */
export const opening = (url) => ({ href: url, target: "_blank", rel: "noopener noreferrer" });

/** @param {import("../editor/editor_state.js").EditorState} editor */
export function showLinkBadges(editor) {
  const { stage, view, board } = editor;
  const layer = html("div", { class: "link-badges" });
  /** @type {Map<string, string[]>} */
  const links = new Map();
  /** @type {Map<string, HTMLElement>} */
  const badges = new Map();

  /** @param {string} key */
  function read(key) {
    const shown = board.replica.picture.get(key);
    const urls = shown ? linksOf(shown) : [];
    if (urls.join(" ") !== links.get(key)?.join(" ")) remove(key);
    if (urls.length) links.set(key, urls);
    else links.delete(key);
    if (urls.length) place(key);
  }

  /** @param {string} key */
  function remove(key) {
    badges.get(key)?.remove();
    badges.delete(key);
  }

  /** Where the badges of a mark end, on the canvas; null when the mark is out of view. @param {string} key */
  function spotOf(key) {
    const [shown, box] = [stage.looks.get(key), stage.looks.boxOf(key)];
    if (!shown || !box) return null;
    const [[x0, y0], [x1, y1]] = [view.toCanvas(box.x0, box.y0), view.toCanvas(box.x1, box.y1)];
    if (x1 < 0 || y1 < 0 || x0 > view.width || y0 > view.height) return null;
    if (!isOpenLine(shown)) return [Math.min(x1, view.width) - INSET_PX, y1 + BELOW_PX];
    const label = labelOf(shown, stage.measure);
    if (label) {
      const words = boxOf(label, stage.measure);
      return view.toCanvas(words.x0, words.y1);
    }
    // The corner of a line's box may be far from the line.
    const [[ax, ay] = [0, 0], [bx, by] = [0, 0]] = pairsOf(pointsOf(shown));
    const [left, top] = view.toCanvas((3 * ax + bx) / 4 + shown.dx, (3 * ay + by) / 4 + shown.dy);
    return [left, top + BELOW_PX];
  }

  /** @param {string} key */
  function place(key) {
    const spot = spotOf(key);
    if (!spot) return remove(key);
    if (!badges.has(key) && badges.size < MARKS_MAX) {
      badges.set(key, layer.appendChild(html("span", {}, ...(links.get(key) ?? []).map(badgeOf))));
    }
    badges.get(key)?.style.setProperty("translate", `calc(${spot[0]}px - 100%) ${spot[1]}px`);
  }

  byId("above").after(layer);
  for (const shown of stage.scene.marks()) read(keyOf(shown.operation));
  board.addEventListener("picture", (event) => /** @type {CustomEvent} */ (event).detail.forEach(read));
  editor.addEventListener("looked", () => [...badges.keys(), ...links.keys()].forEach(place));
  // Badges follow drags, and lines that follow their shapes.
  editor.layers.add(() => [...badges.keys()].forEach(place));
}

/** @param {string} url */
function badgeOf(url) {
  return html("a", { ...opening(url), title: url, "aria-label": `Open ${destinationOf(url)}` }, icon(ICON));
}
