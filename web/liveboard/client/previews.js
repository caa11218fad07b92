// Encodes previews: unsaved operations that show others an edit in progress.

import { CodecError, Reader, Writer } from "../core/bytes.js";
import { decodeOperation, encodeOperation } from "../core/codec.js";

/** @typedef {import("../core/types.d.ts").Operation} Operation */

/** The server passes on no more than 4,096 at a time. */
const BYTES_MAX = 4000;
/** No stroke in a hand begins like this. */
const HEAD = [0, 0, 0];

/** As much of it as there is room for. @param {Operation[]} operations */
export function encodePreview(operations) {
  const writer = new Writer();
  for (const number of HEAD) writer.varint(number);
  let size = HEAD.length;
  for (const operation of operations) {
    const bytes = bytesOf(operation);
    size += bytes.length + 2;
    if (size > BYTES_MAX) break;
    writer.block(bytes);
  }
  return writer.bytes();
}

/** What is no operation yet, or not any more, is left out: nobody needs it. @param {Operation} operation */
function bytesOf(operation) {
  try {
    return encodeOperation(operation);
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    return new Uint8Array();
  }
}

/** What `encodePreview` wrote; null when it is a stroke. @param {Uint8Array} bytes @returns {Operation[] | null} */
export function decodePreview(bytes) {
  if (HEAD.some((number, at) => bytes[at] !== number)) return null;
  const reader = new Reader(bytes.subarray(HEAD.length));
  const blocks = [];
  while (reader.at < reader.data.length) blocks.push(reader.block(BYTES_MAX));
  return blocks.filter(({ length }) => length).map(decodeOperation);
}
