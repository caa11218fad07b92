// Encodes a caret or a selection for the presence `state`.

import { CodecError, Reader, SITE_BYTES, Writer } from "../core/bytes.js";

/** @typedef {import("../core/types.d.ts").OpId} OpId */
/**
 * `ends` are the letters before the selection's fixed end and before its caret; null is the beginning.
 * A page of 0.3.0 sends no `mark` and no ids for a new text. `at` + 1 is then an offset in the text's preview.
 * @typedef {{mark: OpId | null, ends: ((OpId & {at: number}) | null)[]}} Caret
 */

const NO_ID = { site: "0".repeat(2 * SITE_BYTES), seq: 0 };

/** @param {Caret} caret */
export function encodeCaret({ mark, ends }) {
  const writer = new Writer();
  const writeId = (/** @type {OpId | null} */ id) => {
    writer.varint(id?.seq ?? 0);
    if (id?.seq) writer.hex(id.site, SITE_BYTES);
  };
  writeId(mark);
  for (const end of ends) {
    writer.varint(end ? end.at + 1 : 0);
    if (end) writeId(end);
  }
  return writer.bytes();
}

/** @param {Uint8Array} bytes @returns {Caret | null} null for bytes that another kind of client wrote */
export function decodeCaret(bytes) {
  const reader = new Reader(bytes);
  const readId = () => {
    const seq = reader.varint();
    return seq ? { site: reader.hex(SITE_BYTES), seq } : null;
  };
  const readEnd = () => {
    const at = reader.varint() - 1;
    return at < 0 ? null : { ...(readId() ?? NO_ID), at };
  };
  try {
    return { mark: readId(), ends: [readEnd(), readEnd()] };
  } catch (error) {
    if (error instanceof CodecError) return null;
    throw error;
  }
}
