// The server may add a `visibility` to this page's site, and so take the name of an unsaved operation.

import { toHex } from "../core/bytes.js";
import { encodeOperation } from "../core/codec.js";
import { keyOf } from "../core/operations.js";
import { entryOf } from "../core/opset.js";
import { renamedBody } from "./restamp.js";
import { turning } from "./undo_history.js";

/** @typedef {import("../core/types.d.ts").Entry} Entry */
/** @typedef {import("../core/types.d.ts").OpId} OpId */
/** @typedef {import("./replica.js").Replica} Replica */

/** Whether the server has a `visibility` under the name of this operation. @param {Replica["saved"]} saved @param {Entry} entry */
export function isTaken(saved, entry) {
  const other = saved.get(entry.operation);
  return other?.operation.kind === "visibility" && toHex(other.leaf) !== toHex(entry.leaf);
}

/**
 * Repeats the operations from the first taken one on, under the next seqs of their sites and with their old clocks.
 * The later ones may be on their way, and may name a taken one. So they keep their names too, and are then hidden.
 * @param {Replica} replica @param {Entry[]} taken some of its unsaved operations
 * @returns {{made: Entry[], names: Map<string, OpId>}}
 */
export function repeated(replica, taken) {
  const { saved, unsaved, identity } = replica;
  const lastSeqs = new Map([[identity.site, replica.seq]]);
  for (const { operation } of [...saved.entries, ...unsaved]) {
    lastSeqs.set(operation.site, Math.max(lastSeqs.get(operation.site) ?? 0, operation.seq));
  }
  /** @param {string} site @returns {OpId} */
  const nextId = (site) => {
    const seq = (lastSeqs.get(site) ?? 0) + 1;
    lastSeqs.set(site, seq);
    return { site, seq };
  };
  /** @type {Map<string, OpId>} */
  const names = new Map();
  const made = [];
  /** By site, the seqs that the repeated operations replace. @type {Map<string, number[]>} */
  const replaced = new Map();
  for (const entry of followersOf(replica, taken)) {
    const { operation } = entry;
    const id = nextId(operation.site);
    names.set(keyOf(operation), id);
    made.push(entryOf(encodeOperation({ ...renamed(operation, names), ...id })));
    if (taken.includes(entry) || operation.kind === "visibility") continue;
    if (!replaced.has(id.site)) replaced.set(id.site, []);
    replaced.get(id.site)?.push(operation.seq);
  }
  const lamport = replica.nextLamport;
  for (const [site, seqs] of replaced) {
    for (const body of turning(seqs, false)) made.push(entryOf(encodeOperation({ ...body, ...nextId(site), lamport })));
  }
  return { made, names };
}

/** The taken operations and all that this page has made after them, in the order of their making. @param {Replica} replica @param {Entry[]} taken */
function followersOf({ saved, unsaved }, taken) {
  const first = /** @type {Entry} */ (taken[0]).operation;
  const isLater = (/** @type {Entry} */ { operation }) => operation.site === first.site && operation.seq >= first.seq;
  // The server may have saved later ones already. A `visibility` among them may be its own.
  const savedLater = saved.entries.filter(
    (entry) => isLater(entry) && !["visibility", "pruned"].includes(entry.operation.kind),
  );
  const ofSite = [...savedLater, ...unsaved.filter(isLater)].sort(
    (one, other) => one.operation.seq - other.operation.seq,
  );
  // A later tab may have changed the marks that it took over from this site.
  const ofLaterTabs = unsaved.filter(
    ({ operation }) => operation.site !== first.site && operation.lamport > first.lamport,
  );
  return [...ofSite, ...ofLaterTabs];
}

/** @param {Entry["operation"]} operation @param {Map<string, OpId>} names @returns {any} */
function renamed(operation, names) {
  if (operation.kind !== "visibility") return renamedBody(operation, names);
  const seqs = operation.seqs.map((seq) => names.get(keyOf({ site: operation.site, seq }))?.seq ?? seq);
  return { ...operation, seqs: seqs.sort((one, other) => one - other) };
}
