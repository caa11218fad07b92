// A gesture proposes operations. Every screen shows the board with them applied, and the drop makes exactly those.

import { decodePreview, encodePreview } from "../client/previews.js";
import { keyOf } from "../core/operations.js";

/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** @typedef {import("../core/types.d.ts").Body} Body */

/** @type {WeakMap<EditorState, {bodies: Body[], lamport: number | undefined}>} */
const proposed = new WeakMap();

/**
 * Replaces the last proposal; an empty one withdraws it.
 * @param {EditorState} editor @param {Body[]} bodies
 * @param {{lamport?: number, shown?: Body[], brief?: Body}} [options] the first one's clock, what this page shows instead
 *   of them, and what others get if they are too long (recipes.js)
 */
export function propose(editor, bodies, { lamport, shown = bodies, brief } = {}) {
  proposed.set(editor, { bodies, lamport });
  editor.proposal = stamped(editor, shown, lamport);
  const short = bodies.map((body) => shortened(body, editor.stage.scene));
  editor.preview = stamped(editor, short, lamport);
  if (brief && !arrivesWhole(editor.preview)) editor.preview = stamped(editor, [brief], lamport);
  editor.dispatchEvent(new Event("proposal"));
}

/**
 * Makes the proposed operations, as one undo step. Others keep the preview until `settle`.
 * @param {EditorState} editor @returns {string[]} their keys
 */
export function commit(editor) {
  const { bodies = [], lamport } = proposed.get(editor) ?? {};
  proposed.delete(editor);
  editor.proposal = [];
  editor.dispatchEvent(new Event("proposal"));
  return bodies.length ? editor.board.doAll(bodies, lamport) : [];
}

/** Ends the preview of a finished gesture, once its operations are saved or lost. @param {EditorState} editor */
export function settle(editor) {
  const [first] = editor.preview;
  if (first && !proposed.has(editor) && !editor.board.replica.unsaved.length) propose(editor, []);
}

/**
 * The operations with the names and clocks that they would get now.
 * @param {EditorState} editor @param {Body[]} bodies @param {number} [first] the first one's clock
 * @returns {import("../core/types.d.ts").Operation[]}
 */
export function stamped({ board: { replica } }, bodies, first) {
  const { identity, seq, nextLamport } = replica;
  return bodies.map((body, at) => {
    const lamport = at ? nextLamport + at : (first ?? nextLamport);
    return { ...body, site: identity.site, seq: seq + at + 1, lamport };
  });
}

/** @param {import("../core/types.d.ts").Operation[]} preview */
const arrivesWhole = (preview) => decodePreview(encodePreview(preview))?.length === preview.length;

/**
 * A `place` that shifts all its targets equally, as a `move`. That is much shorter.
 * @param {Body} body @param {import("../geometry/scene.js").Scene} scene @returns {Body}
 */
function shortened(body, scene) {
  if (body.kind !== "place") return body;
  const steps = body.targets.map((to) => {
    const { dx = 0, dy = 0 } = scene.get(keyOf(to)) ?? {};
    return { dx: to.dx - dx, dy: to.dy - dy };
  });
  const [first] = steps;
  const isEven = first && steps.every(({ dx, dy }) => dx === first.dx && dy === first.dy);
  return isEven ? { kind: "move", targets: body.targets, ...first } : body;
}
