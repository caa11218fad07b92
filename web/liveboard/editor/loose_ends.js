// A deletion unties the lines that end at its marks. When it counts again, it also unties those that were tied since.

import { keyOf } from "../core/operations.js";
import { isRemoval } from "./later_removals.js";
import { despiteFreeze, idOfKey, mayChangeMark, operationsOf } from "./reviving.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */

/**
 * Leaves such lines where they ended before this page's last turn. The next turn of the step ties them again.
 * @param {import("./editor_state.js").EditorState} editor @param {import("../client/undo_history.js").Step} step
 * @param {Shown[]} before the marks as they were drawn
 */
export function untieLooseEnds({ board, stage }, step, before) {
  const { picture, identity } = board.replica;
  const drawn = new Map(before.map((shown) => [keyOf(shown.operation), shown]));
  const gone = new Set([...drawn.keys()].filter((key) => !picture.get(key)));
  if (gone.size === 0) return;
  const own = operationsOf(board).filter((each) => each.site === identity.site && isRemoval(each));
  for (const side of [step.sites, step.hidden ?? {}]) {
    const seqs = side[identity.site] ?? [];
    const removal = own.find((each) => seqs.includes(each.seq) && !picture.isHidden(keyOf(each)));
    if (!removal) continue;
    const lines = new Map([...drawn].filter(([key]) => isTiedSince(picture.get(key), gone, removal.lamport)));
    const bodies = stage.bindings.released(gone, lines);
    const allowed = bodies.filter((body) => "targets" in body && body.targets.every((id) => mayChangeMark(board, id)));
    if (allowed.length === 0) continue;
    despiteFreeze(board, () => {
      const made = board.doAll(allowed).map((key) => idOfKey(key).seq);
      side[identity.site] = [...seqs, ...made];
    });
  }
}

/** @param {Shown | undefined} line @param {Set<string>} marks @param {number} lamport */
function isTiedSince(line, marks, lamport) {
  return /** @type {const} */ (["start", "end"]).some((end) => {
    const anchor = line?.features?.[end];
    return anchor && marks.has(keyOf(anchor)) && (line.features?.by[end]?.lamport ?? 0) > lamport;
  });
}
