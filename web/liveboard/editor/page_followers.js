// Keeps objects on their page when it moves without them, and off the other pages when it goes without them. That happens
// to work that the mover has not seen, because it is under way or was done offline, to later work when a step is undone,
// and to objects that were deleted at the time.

import { needsDropped } from "../client/revival.js";
import { keyOf } from "../core/operations.js";
import { boxOf } from "../geometry/boxes.js";
import { pageAt } from "../geometry/page_contents.js";
import { coveredBy, pagesOf } from "../geometry/page_order.js";
import { sceneOf } from "../geometry/page_past.js";
import { displacedSince, returnToPages } from "./page_returns.js";
import { followsItsShapes, isLockedPage, settleTies, tieOf, tiesOn } from "./page_ties.js";
import { StoredTies } from "./stored_ties.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../geometry/boxes.js").Box} Box */
/** @typedef {import("../geometry/page_order.js").Page} Page */
/** @typedef {import("./page_ties.js").Move} Move */

const MOVED = "Your page has moved. What you wrote on it has moved along.";
const GONE = "Your page was deleted.";
const BACK = "Your page is back, and what you wrote is on it again.";

export class PageFollowers {
  #editor;
  #pager;
  #stored;
  /** By the key of the object. */
  #ties;
  /** The keys of the stored ties that have not yet been compared with the whole board. */
  #unchecked;
  /** The version of the scene and the pages with which the ties were compared last. @type {{version: number, pages: Page[]}} */
  #compared = { version: -1, pages: [] };
  /**
   * An Undo or Redo whose objects this page has dropped from its memory. They show once the board has loaded again.
   * @type {{turns: import("../core/types.d.ts").Operation[], present: Set<string>} | null}
   */
  #awaited = null;

  /**
   * @param {import("./editor_state.js").EditorState} editor @param {import("../page/pager.js").Pager} pager
   * @param {() => void} finishGesture @param {import("./stored_ties.js").Shelf} shelf
   */
  constructor(editor, pager, finishGesture, shelf) {
    this.#editor = editor;
    this.#pager = pager;
    this.#stored = new StoredTies(shelf);
    this.#ties = this.#stored.read();
    this.#unchecked = new Set(this.#ties.keys());
    const { board } = editor;
    const detailOf = (/** @type {Event} */ event) => /** @type {CustomEvent} */ (event).detail;
    pager.addEventListener("moving", (event) => this.#carryDraft(detailOf(event), finishGesture));
    board.addEventListener("picture", () => this.#tieUnsaved());
    board.addEventListener("renamed", (event) => this.#rename(detailOf(event)));
    board.addEventListener("change", () => {
      this.#takeBackAwaited();
      this.#follow();
    });
    editor.addEventListener("turned", (event) => {
      const turn = detailOf(event);
      this.#takeBack(displacedSince(turn.before, editor.stage.scene));
      this.#followTurn(turn);
      this.#awaitDropped();
    });
    editor.addEventListener("revived", (event) => this.#takeBack(editor.marksOf(detailOf(event))));
    this.#tieUnsaved();
    this.#follow();
  }

  /** A stroke ends, and follows as an object. A field without a letter goes along. @param {Page[]} next @param {() => void} finishGesture */
  #carryDraft(next, finishGesture) {
    const editor = this.#editor;
    const [draft] = editor.draft;
    const box = draft && !editor.past && boxOf(draft, editor.stage.measure);
    const page = box && pageAt(box, this.#pager.pages);
    if (!page) return;
    const after = next.find((each) => each.key === page.key);
    const shift = after ? shiftBetween(page.box, after.box) : null;
    if (draft.operation.kind !== "text") {
      if (isLockedPage(page) && (shift || !after)) finishGesture();
    } else if (shift && !draft.operation.site) editor.dispatchEvent(new CustomEvent("carried", { detail: shift }));
  }

  #tieUnsaved() {
    const { board, stage, past } = this.#editor;
    if (past) return;
    for (const { operation } of board.replica.unsaved) {
      const key = keyOf(operation);
      const shown = stage.scene.get(key);
      if (!shown || this.#ties.has(key) || followsItsShapes(shown)) continue;
      if (shown.features?.values.frame || shown.features?.values.locked) continue;
      // Another tab may have left this object behind just now, together with its tie.
      const left = operation.site === board.replica.identity.site ? undefined : this.#stored.readOne(key);
      const page = pageAt(/** @type {Box} */ (stage.scene.boxOf(key)), this.#pager.pages);
      if (left) this.#ties.set(key, left);
      else if (page && isLockedPage(page)) this.#ties.set(key, tieOf(shown, page));
    }
  }

  /** @param {Map<string, import("../core/types.d.ts").OpId | null>} names the new ids of unsaved operations */
  #rename(names) {
    for (const [key, id] of names) {
      const tie = this.#ties.get(key);
      this.#ties.delete(key);
      if (tie && id) this.#ties.set(keyOf(id), tie);
    }
  }

  /** Puts objects back on their pages. Their ties cover the moves of pages that this screen has not yet heard of. @param {Shown[]} returned */
  #takeBack(returned) {
    const { scene } = this.#editor.stage;
    // The tie of an object whose page is gone already says where the object belongs.
    const free = returned.filter(({ operation }) => !this.#ties.get(keyOf(operation))?.isOrphaned);
    for (const [key, page] of returnToPages(this.#editor, free, this.#pager.pages)) {
      const shown = scene.get(key);
      const isGone = !scene.get(page.key);
      if (shown && (isLockedPage(page) || !isGone)) this.#ties.set(key, { ...tieOf(shown, page), isReturning: true });
    }
    // The new ties have not been compared yet.
    this.#compared.version = -1;
    this.#follow();
  }

  #awaitDropped() {
    const { board, stage } = this.#editor;
    const unsaved = board.replica.unsaved.map(({ operation }) => operation);
    const turns = unsaved.filter((operation) => needsDropped(board.replica, operation));
    if (!turns.length) return;
    this.#awaited = { turns, present: new Set([...stage.scene.marks()].map(({ operation }) => keyOf(operation))) };
  }

  #takeBackAwaited() {
    const { replica } = this.#editor.board;
    if (!this.#awaited || !replica.isSynced || replica.isUndoing || this.#editor.past) return;
    const { turns, present } = this.#awaited;
    this.#awaited = null;
    const keys = new Set(turns.flatMap((turn) => replica.picture.broughtBackBy(turn)));
    this.#takeBack(this.#editor.marksOf([...keys].filter((key) => !present.has(key))));
  }

  /** It waits until this screen has the whole board and may edit. The mover's own move of an object has the same result. */
  #follow() {
    const editor = this.#editor;
    const { version } = editor.stage.scene;
    const { pages } = this.#pager;
    const isNews = version !== this.#compared.version || pages !== this.#compared.pages;
    if (isNews && editor.board.replica.isSynced && editor.canEdit) {
      if (pages !== this.#compared.pages) this.#reportOverlap(this.#compared.pages, pages);
      this.#compared = { version, pages };
      this.#unchecked.clear();
      this.#untieUnlocked();
      const moves = this.#make(settleTies(this.#ties, editor.stage.scene, pages));
      const own = moves.filter(({ shown }) => editor.board.isMine(shown.operation.site));
      if (own.length) editor.say(wordsForWriter(own));
    }
    // Once the Undo is saved, whoever moves a page sees its objects.
    if (!editor.board.replica.isUndoing && !this.#unchecked.size)
      for (const tie of this.#ties.values()) delete tie.isReturning;
    this.#store();
  }

  /** Two people's edits, or an undo, can put two pages in one place. @param {Page[]} before @param {Page[]} pages */
  #reportOverlap(before, pages) {
    const covering = (/** @type {Page[]} */ all) => all.filter((page) => isLockedPage(page) && coveredBy(page, all));
    const known = new Set(covering(before).map((page) => page.key));
    const page = covering(pages).find(({ key }) => !known.has(key));
    if (!page) return;
    this.#editor.say(
      `Page ${page.number} lies on page ${coveredBy(page, pages)?.number}. Move one of them under Pages.`,
    );
  }

  /** Whoever drags a frame, or deletes it, decides what goes along. */
  #untieUnlocked() {
    const unlocked = new Set(this.#pager.pages.filter((page) => !isLockedPage(page)).map((page) => page.key));
    const present = new Set(this.#pager.pages.map((page) => page.key));
    for (const [key, { pageKey, isOrphaned, isReturning }] of this.#ties) {
      const isNoFrame = !present.has(pageKey) && this.#editor.stage.scene.get(pageKey);
      if (isNoFrame || (unlocked.has(pageKey) && !isOrphaned && !isReturning)) this.#ties.delete(key);
    }
  }

  /**
   * An undo or redo moves only what its step has moved. This takes along whatever else is on the pages now.
   * @param {{step: import("../client/undo_history.js").Step, before: Shown[]}} turn
   */
  #followTurn({ step, before }) {
    const editor = this.#editor;
    const { scene } = editor.stage;
    const { pages } = this.#pager;
    const frames = before.filter((shown) => shown.features?.values.frame);
    if (frames.every((frame) => scene.get(keyOf(frame.operation)) === frame)) return;
    const earlier = sceneOf(before, scene.measure);
    const boxes = new Map(pages.map((page) => [page.key, page.box]));
    const ties = tiesOn(earlier, pagesOf(earlier), (page) => {
      const box = boxes.get(page.key);
      return (step.isPageEdit || isLockedPage(page)) && (!box || shiftBetween(page.box, box) !== null);
    });
    const moves = settleTies(ties, scene, pages);
    // These ties bring the objects back when their page returns.
    for (const [key, tie] of ties) if (tie.isOrphaned) this.#ties.set(key, tie);
    const returning = new Map([...this.#ties].filter(([key, tie]) => tie.isOrphaned && !ties.has(key)));
    moves.push(...settleTies(returning, scene, pages));
    for (const [key, tie] of returning) this.#ties.set(key, tie);
    const made = this.#make(moves);
    if (moves.length) editor.say(wordsForTurner(made, moves.length - made.length));
  }

  /** @param {Move[]} moves @returns {Move[]} those that this person may make */
  #make(moves) {
    const editor = this.#editor;
    const { board } = editor;
    const allowed = moves.filter(({ shown }) => board.mayChangeOthers || board.isMine(shown.operation.site));
    const real = allowed.filter(isReal);
    if (real.length) board.adjust(editor.placing(real));
    return allowed;
  }

  #store() {
    const unsaved = new Set(this.#editor.board.replica.unsaved.map(({ operation }) => keyOf(operation)));
    const { scene } = this.#editor.stage;
    const needed = [...this.#ties].filter(
      ([key, tie]) =>
        unsaved.has(key) || tie.isReturning || this.#unchecked.has(key) || (tie.isOrphaned && scene.get(key)),
    );
    this.#stored.write(needed);
  }
}

/** @param {Move} move */
const isReal = ({ dx, dy }) => dx !== 0 || dy !== 0;

/** Null if the box has stayed, or has changed its size. @param {Box} before @param {Box} after */
function shiftBetween(before, after) {
  const dx = after.x0 - before.x0;
  const dy = after.y0 - before.y0;
  const hasKeptSize = after.x1 - before.x1 === dx && after.y1 - before.y1 === dy;
  return hasKeptSize && (dx || dy) ? { dx, dy } : null;
}

/** @param {string} work @param {boolean} isApart */
function whereWorkIs(work, isApart) {
  return `${work} is kept ${isApart ? "to the left of the pages" : "without a page"}.`;
}

/** @param {Move[]} moves at least one */
function wordsForWriter(moves) {
  const orphans = moves.filter(({ cause }) => cause === "gone");
  if (orphans.length) return `${GONE} ${whereWorkIs("What you wrote on it", orphans.some(isReal))}`;
  return moves.some(({ cause }) => cause === "back") ? BACK : MOVED;
}

/** @param {Move[]} moves @param {number} refusedCount */
function wordsForTurner(moves, refusedCount) {
  const orphans = moves.filter(({ cause }) => cause === "gone");
  const sentences = [];
  if (orphans.length) sentences.push(whereWorkIs("Later work on the removed page", orphans.some(isReal)));
  if (moves.length > orphans.length) sentences.push("Later work has moved along with its page.");
  if (refusedCount) sentences.push(`Other people's objects could not move with their page (${refusedCount}).`);
  return sentences.join(" ");
}
