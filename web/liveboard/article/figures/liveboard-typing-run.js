// Two people type in one note while they are offline. Liveboard's editor makes the operations, and its core merges them.

import { ADA, BEN, loadCore } from "./liveboard-core.js";

/**
 * @typedef {import("./liveboard-core.js").Core & typeof import("../../editor/typing.js")
 *   & typeof import("../../editor/text_diff.js")} Core
 */

const TEXT = "Meet at the station at five";
const NOTE = { site: "0000000000000001", seq: 1 };
const NOTE_KEY = `${NOTE.site}:${NOTE.seq}`;
const LOOK = { form: "note", color: 0, size: 128, opacity: 100, fill: 0, x: 0, y: 0, width: 0 };

/** @param {(path: string) => Promise<object>} load @returns a function that makes a new note */
export async function typingFigure(load) {
  const core = await loadCore(load, "editor/typing.js", "editor/text_diff.js");
  return () => new Note(core);
}

class Note {
  #core;
  #merged;
  #writers;
  #lastWriter = 0;

  /** @param {Core} core */
  constructor(core) {
    this.#core = core;
    const newPicture = () => {
      const picture = new core.Picture();
      picture.add(/** @type {any} */ ({ ...NOTE, lamport: 1, kind: "text", ...LOOK, text: TEXT }));
      return picture;
    };
    this.#merged = newPicture();
    this.#writers = [ADA, BEN].map((site) => ({ identity: { site }, seq: 0, picture: newPicture() }));
  }

  /**
   * One input of a writer.
   * @param {number} who 0 is Ada, 1 is Ben
   * @param {string} text the writer's field after the input
   * @param {number} caret in UTF-16 units, as a field counts
   */
  type(who, text, caret) {
    const { keptEnds, placeAfter, typing, encodeOperation, decodeOperation } = this.#core;
    const writer = this.#writers[who];
    if (!writer) return;
    const [old, now] = [writer.picture.letters(NOTE_KEY), [...text]];
    const before = old.map(({ letter }) => letter);
    const [prefix, suffix] = keptEnds(before, now, null, [...text.slice(0, caret)].length);
    const place = placeAfter(writer.picture, NOTE, old[prefix - 1] ?? null);
    const [gone, typed] = [old.slice(prefix, old.length - suffix), now.slice(prefix, now.length - suffix)];
    for (const body of typing(writer, NOTE, gone, place, typed).bodies) {
      writer.seq += 1;
      const operation = { ...body, ...writer.identity, seq: writer.seq, lamport: writer.seq + 1 };
      writer.picture.add(operation);
      this.#merged.add(decodeOperation(encodeOperation(operation)));
      this.#lastWriter = who;
    }
  }

  /** Types letter by letter at a position. @param {number} who @param {number} at @param {string} word */
  typeWord(who, at, word) {
    [...word].forEach((letter, count) => {
      const text = this.run().texts[who] ?? "";
      this.type(who, text.slice(0, at + count) + letter + text.slice(at + count), at + count + 1);
    });
  }

  /** Both texts, and the merged one as runs of letters with their author. Deleted letters of the note stay in it. */
  run() {
    /** @type {{text: string, by: string}[]} */
    const merged = [];
    for (const { site, letter, isGone } of this.#merged.slots(NOTE_KEY)) {
      if (isGone && site !== NOTE.site) continue;
      const by = isGone ? "deleted" : site === ADA ? "ada" : site === BEN ? "ben" : "note";
      const last = merged.at(-1);
      if (last?.by === by) last.text += letter;
      else merged.push({ text: letter, by });
    }
    const texts = this.#writers.map(({ picture }) =>
      picture.letters(NOTE_KEY).reduce((all, { letter }) => all + letter, ""),
    );
    return { texts, merged, lastWriterWins: texts[this.#lastWriter] ?? "" };
  }
}

/** The edits of the recorded run. @param {Note} note */
export function typeExample(note) {
  const [station, five] = [TEXT.indexOf("station"), TEXT.indexOf("five")];
  note.type(1, TEXT.slice(0, five), five);
  note.typeWord(1, five, "six");
  note.typeWord(1, station, "old ");
  note.typeWord(0, station, "bus ");
  return note;
}
