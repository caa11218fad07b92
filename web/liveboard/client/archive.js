// Fetches the operations that compaction has pruned, for History and for undo.

import { fromHex, toHex } from "../core/bytes.js";
import { entryOf } from "../core/opset.js";
import { askBoard } from "../page/address.js";
import { entriesOf } from "./certificate.js";

/** @typedef {import("../core/types.d.ts").Entry} Entry */

/** The certificate of a busy year has tens of megabytes. */
const CERTIFICATE_TIMEOUT_MS = 120_000;

/**
 * The board's operations by revision, from the server if this page lacks some or their order. Throws `Problem`.
 * @param {import("./board.js").Board} board @returns {Promise<Entry[]>}
 */
export async function revisionsOf({ room, person, replica }) {
  if (replica.history) return [...replica.history];
  return entriesOf((await askBoard({ room, person }, "/certificate", { timeout_ms: CERTIFICATE_TIMEOUT_MS })).data);
}

/**
 * The entries, with the whole operation in the place of each pruned one that the server's archive has. Throws `Problem`.
 * @param {import("./board.js").Board} board @param {Entry[]} entries
 */
export async function withArchived({ room, person }, entries) {
  if (!entries.some(({ operation }) => operation.kind === "pruned")) return entries;
  /** By hash, which proves that it is the operation that stood there. @type {Map<string, Entry>} */
  const whole = new Map();
  for (let rev = 0; ;) {
    const { data } = await askBoard({ room, person }, `/archive/${rev}`);
    if (data.operations.length === 0) return entries.map((entry) => whole.get(toHex(entry.leaf)) ?? entry);
    for (const { bytes } of data.operations) {
      const entry = entryOf(fromHex(bytes));
      whole.set(toHex(entry.leaf), entry);
    }
    rev = data.operations.at(-1).rev;
  }
}
