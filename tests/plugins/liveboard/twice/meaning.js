// What people mean by their commands. This model knows nothing of operations, and imports nothing from the product.

/**
 * One object. Its `tag` is its text or its colour, so the judge recognises it on a screen without any id.
 * @typedef {object} Thing
 * @property {string} tag
 * @property {"note" | "stroke" | "arrow"} kind
 * @property {string} author
 * @property {string} words
 * @property {string | null} group
 * @property {string | null} pointsAt the tag of the object at an arrow's head
 * @property {boolean} isWhole no part of the stroke is erased
 */

export class Meaning {
  /** The objects on the board, the lowest first. @type {Thing[]} */
  things = [];
  /** By tag. Nobody means to take a comment or a vote back by deleting or restoring an object. */
  #comments = new Map();
  #voters = new Map();

  add(tag, kind, author, pointsAt = null) {
    const words = kind === "note" ? tag : "";
    this.things.push({ tag, kind, author, words, group: null, pointsAt, isWhole: true });
  }

  find(tag) {
    return this.things.find((thing) => thing.tag === tag);
  }

  comment(tag, text) {
    this.#comments.set(tag, [...(this.#comments.get(tag) ?? []), text]);
  }

  vote(tag, person) {
    this.#voters.set(tag, new Set(this.#voters.get(tag)).add(person));
  }

  group(tags) {
    for (const tag of tags) this.find(tag).group = tags.join();
  }

  toBack(tag) {
    this.things = [this.find(tag), ...this.things.filter((thing) => thing.tag !== tag)];
  }

  remove(tags) {
    this.things = this.things.filter(({ tag }) => !tags.includes(tag));
    for (const thing of this.things) {
      if (tags.includes(thing.pointsAt)) thing.pointsAt = null;
    }
  }

  /** A moment to come back to. */
  get moment() {
    return structuredClone(this.things);
  }

  /** Later objects go, and the others are as they were. Later comments stay. */
  returnTo(moment) {
    this.things = structuredClone(moment);
  }

  /** One line for each object that a screen must show, the lowest first. */
  get lines() {
    return this.things.map((thing) => {
      const mates = this.things.filter((other) => other.group && other.group === thing.group);
      return lineOf({
        ...thing,
        mates: mates.map(({ tag }) => tag),
        comments: this.#comments.get(thing.tag) ?? [],
        voters: [...(this.#voters.get(thing.tag) ?? [])],
      });
    });
  }
}

export function lineOf({ tag, author, words, mates, pointsAt, isWhole, comments, voters }) {
  const others = mates.filter((mate) => mate !== tag).sort();
  return JSON.stringify({ tag, author, words, others, pointsAt, isWhole, comments, voters: voters.toSorted() });
}
