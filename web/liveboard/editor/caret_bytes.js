// Encodes a caret or a selection for the presence `state`.

import { CodecError, Reader, SITE_BYTES, Writer } from "../core/bytes.js";

/** @typedef {import("../core/types.d.ts").OpId} OpId */
/**
 * `ends` are the letters before the selection's fixed end and before its caret; null is the beginning.
 * @typedef {{mark: OpId, ends: ((OpId & {at: number}) | null)[]}} Caret
 */

/** @param {Caret} caret */
export function encodeCaret({ mark, ends }) {
  const writer = new Writer();
  const writeId = (/** @type {OpId} */ id) => {
    writer.varint(id.seq);
    writer.hex(id.site, SITE_BYTES);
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
    return { site: reader.hex(SITE_BYTES), seq };
  };
  const readEnd = () => {
    const at = reader.varint() - 1;
    return at < 0 ? null : { ...readId(), at };
  };
  try {
    return { mark: readId(), ends: [readEnd(), readEnd()] };
  } catch (error) {
    if (error instanceof CodecError) return null;
    throw error;
  }
}
