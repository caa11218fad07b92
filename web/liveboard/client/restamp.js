// Gives operations new ids under another site, and updates their references to each other.

import { encodeOperation } from "../core/codec.js";
import { byName, keyOf } from "../core/operations.js";
import { entryOf } from "../core/opset.js";

/** @typedef {import("../core/types.d.ts").Entry} Entry */
/** @typedef {import("../core/types.d.ts").OpId} OpId */

/**
 * New operations with the bodies of `entries`, numbered from `seq` + 1 with clocks from `lamport`. Targets among
 * them are renamed too. A `visibility` speaks of its own site only: what it says of operations that stay with the old site
 * cannot be said any more, and it is lost when nothing remains. `names` says what each is called now, by its old key.
 * @param {Entry[]} entries
 * @param {string} site
 * @param {number} seq
 * @param {number} lamport
 * @returns {{made: Entry[], names: Map<string, OpId | null>}}
 */
export function restamped(entries, site, seq, lamport) {
  /** @type {Map<string, OpId | null>} */
  const names = new Map();
  /** @type {Entry[]} */
  const made = [];
  for (const { operation } of entries) {
    const stamp = { site, seq: seq + made.length + 1, lamport: lamport + made.length };
    // A write may name its own letters.
    names.set(keyOf(operation), { site, seq: stamp.seq });
    const body = renamedBody(operation, names);
    if (body) made.push(entryOf(encodeOperation({ ...body, ...stamp })));
    else names.set(keyOf(operation), null);
  }
  return { made, names };
}

/**
 * @param {import("../core/types.d.ts").Operation} operation
 * @param {Map<string, OpId | null>} names
 */
export function renamedBody(operation, names) {
  if (operation.kind === "visibility") {
    const ids = operation.seqs.map((seq) => names.get(keyOf({ site: operation.site, seq })));
    const seqs = ids.flatMap((id) => (id ? [id.seq] : []));
    return seqs.length ? { ...operation, seqs: seqs.sort((one, other) => one - other) } : null;
  }
  if (operation.kind === "clear") {
    const seen = new Map(operation.seen);
    for (const [key, id] of names) {
      const [site = "", seq] = key.split(":");
      if (id && Number(seq) <= (seen.get(site) ?? 0)) seen.set(id.site, id.seq);
    }
    return { ...operation, seen: [...seen].sort(([one], [other]) => (one < other ? -1 : 1)) };
  }
  if (!("targets" in operation)) return operation;
  const renamed = (/** @type {any} */ each) => ({ ...each, ...names.get(keyOf(each)) });
  const targets = operation.targets.map(renamed);
  targets.sort(byName);
  return /** @type {import("../core/types.d.ts").Operation} */ ({
    ...operation,
    targets,
    ...(operation.kind === "write" && { cuts: operation.cuts.map(renamed), inserts: operation.inserts.map(renamed) }),
    ...(operation.kind === "bind" && operation.anchor && { anchor: renamed(operation.anchor) }),
  });
}
