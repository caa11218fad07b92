// The undo and redo stacks. A step is all operations of one action.

import { keyOf, partsOf } from "../core/operations.js";

/** @typedef {import("../core/types.d.ts").OpId} OpId */
/**
 * The numbers by site, ascending: one site, unless the server took that from this page in the middle of the step.
 * `isReversed`: it took another step back, so doing that again is hiding it.
 * `hidden`: the removals that it has taken back. They count exactly while its other operations do not.
 * `attached`: it is one attachment, such as a vote in `poll`, or the note of a rename between two `titles`.
 * @typedef {{sites: Record<string, number[]>, isReversed?: boolean, isPageEdit?: boolean, hidden?: Record<string, number[]>, attached?: {key: string, poll?: string, titles?: string[]}}} Step
 */
/** A step and whether its operations are to count from now on. @typedef {Step & {visible: boolean}} Turn */

const STEPS_MAX = 500;

export class UndoHistory {
  /** @type {Step[]} */
  #done = [];
  /** @type {Step[]} */
  #undone = [];
  #pauses = 0;
  /** May undo a step in its own way, and says whether it did. @type {(step: Step) => boolean} */
  undoInstead = () => false;
  /** Says why a step can no longer be undone or redone, or nothing. @type {(step: Step) => string} */
  whyFinal = () => "";

  /** The step that `undo` takes next. */
  get nextUndo() {
    return this.#done.at(-1);
  }

  get nextRedo() {
    return this.#undone.at(-1);
  }

  get canUndo() {
    return this.#done.length > 0;
  }

  get canRedo() {
    return this.#undone.length > 0;
  }

  /** Something new was done: what was undone is not done again any more. @param {OpId[]} ids @param {OpId[]} [hidden] @param {Step["attached"]} [attached] */
  did(ids, hidden = [], attached = undefined) {
    if (ids.length + hidden.length === 0 || this.#pauses) return;
    this.#done.push({ sites: bySite(ids), ...(hidden.length > 0 && { hidden: bySite(hidden) }), ...(attached && { attached }) });
    if (this.#done.length > STEPS_MAX) this.#done.shift();
    this.#undone = [];
  }

  /** What `action` does is no step. @param {() => void} action */
  without(action) {
    this.#pauses += 1;
    try {
      action();
    } finally {
      this.#pauses -= 1;
    }
  }

  /** Joins those of these steps that are the latest into the first of them. @param {Iterable<Step | undefined>} [steps] the last two by default */
  merge(steps = this.#done.slice(-2)) {
    const related = new Set(steps);
    const joined = this.#done.splice(this.#done.findLastIndex((step) => !related.has(step) || step.isReversed || step.hidden) + 1);
    if (joined[0]) this.#done.push(Object.assign(joined[0], { sites: bySite(joined.flatMap(idsOf)) }));
  }

  /** Drops a step that has left nothing to undo. @param {Step | undefined} step */
  forget(step) {
    this.#done = this.#done.filter((each) => each !== step);
    this.#undone = this.#undone.filter((each) => each !== step);
  }

  /** What was done last took back an earlier step: it is not to be undone, but that step can be done again. */
  tookBack() {
    const step = this.#done.pop();
    if (step) this.#undone.push({ ...step, isReversed: true });
  }

  /** The last undo or redo could not be made: its step returns to where it was taken from. @param {boolean} wasUndo */
  putBack(wasUndo) {
    const step = (wasUndo ? this.#undone : this.#done).pop();
    if (step) (wasUndo ? this.#done : this.#undone).push(step);
  }

  /** @returns {Turn | null} */
  undo() {
    const step = this.#done.pop();
    if (!step) return null;
    this.#undone.push(step);
    return this.undoInstead(step) ? null : { ...step, visible: step.isReversed ?? false };
  }

  /** @returns {Turn | null} */
  redo() {
    const step = this.#undone.pop();
    if (!step) return null;
    this.#done.push(step);
    return { ...step, visible: !step.isReversed };
  }

  /** Operations have other names now, or were lost. @param {Map<string, OpId | null>} names by key */
  rename(names) {
    const current = (/** @type {OpId} */ id) => names.get(keyOf(id)) ?? (names.has(keyOf(id)) ? [] : id);
    const renamed = (/** @type {Step[]} */ steps) =>
      steps.flatMap((step) => {
        const left = idsOf(step).flatMap(current);
        step.hidden &&= bySite(idsOf({ sites: step.hidden }).flatMap(current));
        return left.length || step.hidden ? Object.assign(step, { sites: bySite(left) }) : [];
      });
    [this.#done, this.#undone] = [renamed(this.#done), renamed(this.#undone)];
  }

  /** All of it, for the next load of this page. */
  toJSON() {
    return { done: this.#done, undone: this.#undone };
  }

  /** @param {ReturnType<UndoHistory["toJSON"]>} kept */
  continueAs({ done, undone }) {
    [this.#done, this.#undone] = [done, undone];
  }
}

/** The operations that show or hide some of this site's. @param {number[]} seqs @param {boolean} visible @returns {import("../core/types.d.ts").Body[]} */
export function turning(seqs, visible) {
  const sorted = seqs.toSorted((one, other) => one - other);
  return partsOf(sorted).map((part) => ({ kind: "visibility", visible, seqs: part }));
}

/** @param {Step} step */
const idsOf = ({ sites }) => Object.entries(sites).flatMap(([site, seqs]) => seqs.map((seq) => ({ site, seq })));

/** @param {OpId[]} ids */
function bySite(ids) {
  /** @type {Record<string, number[]>} */
  const sites = {};
  for (const { site, seq } of ids) (sites[site] ??= []).push(seq);
  for (const seqs of Object.values(sites)) seqs.sort((one, other) => one - other);
  return sites;
}
