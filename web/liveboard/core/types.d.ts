// The shapes of the board's data, for the type checker and for readers. Browsers do not load this file.

import type { Reader, Writer } from "./bytes.js";

/** How a part of an operation is written and read; `read` puts it into the operation, of which all before it is there. */
export interface Field {
  write: (writer: Writer, operation: any) => void;
  read: (reader: Reader, operation: any) => void;
}

/** `site` is sixteen lower-case hex digits, drawn at random for each page; `seq` counts its operations from 1. */
export interface OpId {
  site: string;
  seq: number;
}

export interface Stamp extends OpId {
  lamport: number;
}

/** `color` is 0xRRGGBB, `size` a width or height in eighths of a pixel, `opacity` 1 to 100 %. */
export interface Style {
  color: number;
  size: number;
  opacity: number;
}

/** x, y, x, y, …; a pressure of 0 to 255 for each point, or null. */
export interface Stroke extends Style {
  kind: "stroke";
  tool: "pen" | "highlighter";
  points: ArrayLike<number>;
  pressures: ArrayLike<number> | null;
}

/** A `fill` of 0 is none, else the colour + 1. */
export interface Shape extends Style {
  kind: "shape";
  form: "line" | "arrow" | "rectangle" | "ellipse";
  fill: number;
  x0: number;
  y0: number;
  x1: number;
  y1: number;
}

/** `width` 0 lets lines be as long as they are; a note's paper has the colour `fill` - 1. */
export interface Text extends Style {
  kind: "text";
  form: "text" | "note";
  fill: number;
  x: number;
  y: number;
  width: number;
  text: string;
}

/** By the SHA-256 of its file, which is kept beside the board. */
export interface Image {
  kind: "image";
  type: "image/png" | "image/jpeg" | "image/webp" | "image/gif";
  sha256: string;
  fileBytes: number;
  x: number;
  y: number;
  width: number;
  height: number;
}

/** Hides or shows operations of its own site: undo and redo. `seqs` ascend and precede it. */
export interface Visibility {
  kind: "visibility";
  visible: boolean;
  seqs: number[];
}

/** First point and number of points. */
export type Range = [start: number, length: number];

/** No ranges: all of it. Ranges ascend and do not touch. */
export interface Erased extends OpId {
  ranges: Range[];
}

/** Targets are sorted by site, then seq, here and below. */
export interface Erase {
  kind: "erase";
  targets: Erased[];
}

export interface Move {
  kind: "move";
  targets: OpId[];
  dx: number;
  dy: number;
}

/** Sets how far marks lie from where they were made. Of two, the later one wins. */
export interface Place {
  kind: "place";
  targets: (OpId & { dx: number; dy: number })[];
}

export interface Restyle {
  kind: "restyle";
  targets: OpId[];
  color?: number;
  size?: number;
  opacity?: number;
  fill?: number;
}

export type Versions = [site: string, seq: number][];

/** Hides exactly the marks that its author saw. `seen` is sorted by site. */
export interface Clear {
  kind: "clear";
  seen: Versions;
}

/** The operations from here to `Attach` set properties of marks: plugins/liveboard/core/properties.py says what each means. */
export interface Write {
  kind: "write";
  targets: OpId[];
  cuts: (OpId & { start: number; length: number })[];
  inserts: (OpId & { at: number; text: string })[];
}

/** A letter and its name: it follows the first `at` letters of that operation. */
export interface Letter extends OpId {
  at: number;
  letter: string;
}

/** A letter in the tree of a text. A lead-in is cut by the operation that brought it. `behind` is null at the root. */
export interface Slot extends Letter {
  isGone: boolean;
  isLeadIn: boolean;
  behind: Slot | null;
}

export interface Resize {
  kind: "resize";
  targets: (OpId & { box: [x0: number, y0: number, x1: number, y1: number] })[];
}

export interface Reshape {
  kind: "reshape";
  targets: OpId[];
  points: ArrayLike<number>;
  pressures: ArrayLike<number> | null;
}

export interface Values {
  rank?: number;
  group?: number;
  locked?: number;
  turn?: number;
  letters?: number;
  dash?: number;
  heads?: number;
  frame?: number;
}

export interface Arrange extends Values {
  kind: "arrange";
  targets: OpId[];
}

/** A place on a mark, in thousandths of its box. */
export interface Anchor extends OpId {
  x: number;
  y: number;
}

export interface Bind {
  kind: "bind";
  targets: OpId[];
  ends: number;
  anchor: Anchor | null;
}

export interface Attach {
  kind: "attach";
  targets: OpId[];
  key: string;
  value: string;
}

/** Only stored boards hold it. It is the server's, and `own` is the seq of a mark of its own. */
export interface StandIn {
  kind: "standin";
  marks: (OpId & { own: number })[];
}

/** What compaction leaves: the hash of what it was. */
export interface Pruned {
  kind: "pruned";
  hash: string;
}

/** What was set on a mark, in a file or a copy. A line is tied to the mark whose `id` is `of`. */
export interface Settings extends Values {
  words?: string;
  points?: number[];
  start?: { of: string; x: number; y: number };
  end?: { of: string; x: number; y: number };
  groupName?: string;
  attachments?: { key: string; value: string }[];
}

/** `set` and `id` are those of marks in files and copies. */
export type Mark = (Stroke | Shape | Text | Image) & { set?: Settings; id?: string };
export type Property = Write | Resize | Reshape | Arrange | Bind | Attach;
export type Body = Mark | Visibility | Erase | Move | Place | Restyle | Clear | Property | StandIn | Pruned;
export type Operation = Body & Stamp;

/** An operation with its bytes and their hash (of a pruned one: the hash of what it was). */
export interface Entry {
  operation: Operation;
  bytes: Uint8Array;
  leaf: Uint8Array;
}

/** What was set on a mark and its body has no field for. `by` names the operation that decides each property. */
export interface Features {
  by: Record<string, Stamp | undefined>;
  values: Values;
  /** In or on what is no text. */
  words: string;
  /** The bends of a line. */
  points: ArrayLike<number> | null;
  start: Anchor | null;
  end: Anchor | null;
  said: (Attach & Stamp)[];
}

/**
 * A mark as it is to be drawn: its own fields with the words, box and points that were set last, where it was moved, how it
 * was restyled, which points are gone.
 */
export interface Shown {
  operation: Mark & Stamp;
  dx: number;
  dy: number;
  color: number;
  size: number;
  opacity: number;
  fill: number | null;
  removed: Range[];
  features: Features | null;
}
