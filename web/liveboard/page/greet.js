// Lets the second screen draw a face on an empty demo board, so that a visitor sees both screens agree.

import { GREETING } from "../client/greeting.js";

/** @typedef {ReturnType<typeof import("./screen.js").createScreen>} Screen */
/** Part of a circle. Lengths are shares of the face's radius, and angles are turns. @typedef {{x: number, y: number, radius: number, from: number, to: number}} Arc */

/** @type {Arc[]} */
const FACE = [
  { x: 0, y: 0, radius: 1, from: -0.3, to: 0.73 },
  { x: -0.35, y: -0.2, radius: 0.13, from: 0.5, to: 1 },
  { x: 0.35, y: -0.2, radius: 0.13, from: 0.5, to: 1 },
  { x: 0, y: 0.05, radius: 0.55, from: 0.42, to: 0.08 },
];
/** The face lies above the words that invite the visitor to draw, or on a phone beside them. `x` and `y` are shares of the screen. */
const ABOVE = { x: 0.5, y: 0.23, radius_px: 44 };
const BESIDE = { x: 0.19, y: 0.46, radius_px: 30 };
const PHONE = "(max-width: 700px), (max-height: 560px)";
const STEP_MS = 16;
const STEPS_PER_TURN = 48;
const PAUSE_MS = 120;

/** Draws with the real pen and connection. Stops between two strokes once a person draws. @param {Screen} screen @param {() => boolean} isWanted */
export async function greet(screen, isWanted) {
  const isStill = matchMedia("(prefers-reduced-motion: reduce)").matches;
  const wait = (/** @type {number} */ time_ms) => isStill || new Promise((resolve) => setTimeout(resolve, time_ms));
  const pen = /** @type {import("../editor/tools/ink.js").InkTool} */ (screen.toolOf("pen"));
  const strokes = FACE.map((arc) => spotsOf(arc, screen.editor.view));
  for (const spots of strokes) {
    if (!isWanted()) return;
    const number = pen.strokes + 1;
    for (const spot of spots) {
      if (spot === spots[0]) pen.press(spot);
      else pen.drag([spot]);
      screen.pointers.pointAt(spot);
      await wait(STEP_MS);
      // The visitor has taken this screen's pen.
      if (pen.strokes !== number || !pen.line) return;
    }
    save(screen, pen);
    await wait(PAUSE_MS);
  }
}

/** Saves the stroke together with the attachment that marks it. @param {Screen} screen @param {import("../editor/tools/ink.js").InkTool} pen */
function save({ editor: { board } }, pen) {
  pen.line?.finish();
  const stroke = pen.body();
  pen.cancel();
  if (!stroke) return;
  const id = { site: board.replica.identity.site, seq: board.replica.seq + 1 };
  board.doAll([stroke, { kind: "attach", targets: [id], key: GREETING, value: "{}" }]);
}

/** @param {Arc} arc @param {import("../geometry/view.js").View} view @returns {import("../editor/editor_state.js").Spot[]} */
function spotsOf(arc, view) {
  const place = matchMedia(PHONE).matches ? BESIDE : ABOVE;
  const steps = Math.ceil(Math.abs(arc.to - arc.from) * STEPS_PER_TURN * Math.sqrt(arc.radius));
  const hand = { pressure: 0.5, isPen: false, isMany: false, isStraight: false, isCopy: false };
  return Array.from({ length: steps + 1 }, (_, step) => {
    const angle = 2 * Math.PI * (arc.from + ((arc.to - arc.from) * step) / steps);
    const left = place.x * view.width + place.radius_px * (arc.x + arc.radius * Math.cos(angle));
    const top = place.y * view.height + place.radius_px * (arc.y + arc.radius * Math.sin(angle));
    const [x, y] = view.toBoard(left, top);
    return { x, y, left, top, time: step * STEP_MS, ...hand };
  });
}
