// Finds the first difference between two boards of sixteen operations, with Liveboard's hash tree and its walk.

import { ADA, loadCore } from "./liveboard-core.js";

const OPERATIONS = 16;
const ROOT_DIGITS = 6;

/** @param {(path: string) => Promise<object>} load @returns the function that runs the figure */
export async function treeFigure(load) {
  /** @type {import("./liveboard-core.js").Core & typeof import("../../client/difference.js")} */
  const core = await loadCore(load, "client/difference.js");

  /** @param {number} damaged the seq of an operation, or 0 @param {boolean} isMissing */
  function board(damaged, isMissing) {
    const set = new core.OperationSet();
    for (let seq = 1; seq <= OPERATIONS; seq += 1) {
      if (seq === damaged && isMissing) continue;
      const pen = { color: seq === damaged ? 1 : 0, size: 16, opacity: 100, points: [seq, seq], pressures: null };
      set.add(
        core.entryOf(core.encodeOperation({ site: ADA, seq, lamport: seq, kind: "stroke", tool: "pen", ...pen })),
      );
    }
    return set;
  }

  return (/** @type {number} */ damaged, /** @type {boolean} */ isMissing) => {
    const [ada, ben] = [board(0, false), board(damaged, isMissing)];
    const walk = new core.DifferenceWalk(ada.tree, ben.tree.height, ben.tree.root());
    /** The round in which Ada asked for a node. @type {Map<string, number>} */
    const asked = new Map();
    for (let probe = walk.probe; probe; probe = walk.probe) {
      asked.set(`${probe.level - 1} ${2 * probe.index}`, walk.rounds + 1);
      walk.answer(ben.tree.node(probe.level - 1, 2 * probe.index));
    }
    const place = walk.place ?? -1;
    const levels = Array.from({ length: ada.tree.height + 1 }, (_, depth) => {
      const level = ada.tree.height - depth;
      return Array.from({ length: 2 ** depth }, (_, index) => ({
        differs: String(ada.tree.node(level, index)) !== String(ben.tree.node(level, index)),
        isOnPath: place >> level === index,
        round: asked.get(`${level} ${index}`) ?? 0,
      }));
    });
    const [ours, theirs] = [ada, ben].map(({ root }) => root.slice(0, ROOT_DIGITS));
    const found = `Ada finds operation ${place + 1} with ${walk.rounds} questions.`;
    const shifted = isMissing && damaged < OPERATIONS ? " All later operations have moved, so they differ too." : "";
    return {
      damaged,
      isMissing,
      levels,
      narration: `Ada’s root is ${ours}, and Ben’s is ${theirs}. ${found}${shifted}`,
    };
  };
}
