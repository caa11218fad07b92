// Encodes property operations; see plugins/liveboard/core/properties.py.

import { CodecError, INTEGER_MAX, SITE_BYTES } from "./bytes.js";
import { integer, someOf, targets, text } from "./fields.js";
import { COORDINATE_MAX, OPERATION_BYTES_MAX, TARGETS_MAX, TEXT_BYTES_MAX } from "./operations.js";

/** @typedef {import("./types.d.ts").Field} Field */
/** @typedef {import("./bytes.js").Writer} Writer */
/** @typedef {import("./bytes.js").Reader} Reader */

/** What `arrange` sets, in the order of its bits: the least and the most. @type {Record<string, [number, number]>} */
export const FEATURES = {
  rank: [-(2 ** 52) + 1, 2 ** 52 - 1],
  group: [0, 1],
  locked: [0, 1],
  turn: [0, 35_999],
  letters: [0, 65_535],
  dash: [0, 2],
  heads: [0, 3],
  frame: [0, 1],
};
export const ANCHOR_MAX = 1000;
const LETTERS_MAX = OPERATION_BYTES_MAX;

/** @type {Field} */
const id = {
  write(writer, { site, seq }) {
    writer.hex(site, SITE_BYTES);
    writer.varint(seq, 1);
  },
  read: (reader, record) => Object.assign(record, { site: reader.hex(SITE_BYTES), seq: reader.varint(1, INTEGER_MAX, "seq") }),
};

/** The one mark that it is about. @type {Field} */
export const target = {
  write(writer, operation) {
    if (operation.targets.length !== 1) throw new CodecError("not one target");
    id.write(writer, operation.targets[0]);
  },
  read: (reader, operation) => (operation.targets = [record(reader, [id])]),
};

/** @param {Reader} reader @param {Field[]} fields */
function record(reader, fields) {
  const value = {};
  for (const field of fields) field.read(reader, value);
  return value;
}

/** @param {string} name @param {number} least @param {number} most @param {Field[]} fields of each @returns {Field} */
const many = (name, least, most, ...fields) => ({
  write(writer, operation) {
    writer.varint(operation[name].length, least, most);
    for (const each of operation[name]) for (const field of fields) field.write(writer, each);
  },
  read: (reader, operation) =>
    (operation[name] = Array.from({ length: reader.varint(least, most) }, () => record(reader, fields))),
});

export const cuts = many("cuts", 0, 512, id, integer("start", 0, LETTERS_MAX), integer("length", 1, LETTERS_MAX));
export const inserts = many("inserts", 0, 64, id, integer("at", 0, LETTERS_MAX), text);

/** @param {Field[]} fields of each target @returns {Field} */
export const perTarget = (...fields) => ({
  write(writer, operation) {
    for (const each of operation.targets) for (const field of fields) field.write(writer, each);
  },
  read(reader, operation) {
    for (const each of operation.targets) for (const field of fields) field.read(reader, each);
  },
});

export const boxes = perTarget({
  write(writer, { box }) {
    if (box.length !== 4) throw new CodecError("a box has four sides");
    for (const value of box) writer.signed(value, -COORDINATE_MAX, COORDINATE_MAX, "a side");
  },
  read: (reader, each) => (each.box = [0, 0, 0, 0].map(() => reader.signed(-COORDINATE_MAX, COORDINATE_MAX, "a side"))),
});

export const arranging = someOf(FEATURES);

const tie = [id, integer("x", 0, ANCHOR_MAX), integer("y", 0, ANCHOR_MAX)];
/** @type {Field} */
export const anchor = {
  write(writer, operation) {
    writer.varint(operation.anchor ? 1 : 0);
    if (operation.anchor) for (const field of tie) field.write(writer, operation.anchor);
  },
  read: (reader, operation) => (operation.anchor = reader.varint(0, 1) ? record(reader, tie) : null),
};

/** Marks, or none: then it is said of the board. @type {Field} */
export const someTargets = {
  write: (writer, operation) => (operation.targets.length ? targets.write(writer, operation) : writer.varint(0)),
  read(reader, operation) {
    operation.targets = [];
    if (reader.data[reader.at]) targets.read(reader, operation);
    else reader.byte();
  },
};

/** @param {string} name @param {number} most bytes @returns {Field} */
export const line = (name, most) => ({
  write: (writer, operation) => writer.text(operation[name], most),
  read: (reader, operation) => (operation[name] = reader.text(most)),
});
export const KEY_BYTES_MAX = 64;
export const VALUE_BYTES_MAX = TEXT_BYTES_MAX;

/** Marks of the server's own, and those that they stand in for. @type {Field} */
export const standingIn = {
  write(writer, operation) {
    writer.varint(operation.marks.length, 1, TARGETS_MAX);
    let least = 1;
    for (const mark of operation.marks) {
      writer.varint(mark.own, least, operation.seq - 1);
      id.write(writer, mark);
      least = mark.own + 1;
    }
  },
  read(reader, operation) {
    let least = 1;
    operation.marks = Array.from({ length: reader.varint(1, TARGETS_MAX) }, () => {
      const own = reader.varint(least, operation.seq - 1);
      least = own + 1;
      return { own, ...record(reader, [id]) };
    });
  },
};
