// Keeps this person's new objects on their page when a locked page moves without them. That happens to a stroke that is
// under way or was drawn offline, because the mover has not seen it, and to later ink when the mover undoes the move.

import { keyOf } from "../core/operations.js";
import { boxOf } from "../geometry/boxes.js";
import { nearestPage } from "../geometry/page_contents.js";

/** @typedef {import("../geometry/boxes.js").Box} Box */
/** @typedef {import("../geometry/page_order.js").Page} Page */
/** Where an object's page lay, and how far the object had been moved then. @typedef {{pageKey: string, box: Box, dx: number, dy: number}} Tie */

/** @param {Page} page */
const isLockedPage = (page) => Boolean(page.document && page.frame.features?.values.locked);

export class PageFollowers {
  #editor;
  #pager;
  /** By the key of the object. @type {Map<string, Tie>} */
  #ties = new Map();
  /** The version of the scene with which the ties were compared last. */
  #comparedVersion = -1;

  /**
   * @param {import("./editor_state.js").EditorState} editor @param {import("../page/pager.js").Pager} pager
   * @param {() => void} finishGesture
   */
  constructor(editor, pager, finishGesture) {
    this.#editor = editor;
    this.#pager = pager;
    const { board } = editor;
    pager.addEventListener("moving", (event) => {
      if (this.#isDraftOnMovingPage(/** @type {CustomEvent} */ (event).detail)) finishGesture();
    });
    board.addEventListener("picture", () => this.#tieUnsaved());
    board.addEventListener("renamed", (event) => this.#rename(/** @type {CustomEvent} */ (event).detail));
    board.addEventListener("change", () => this.#follow());
    this.#tieUnsaved();
  }

  /** @param {Page[]} next */
  #isDraftOnMovingPage(next) {
    const { draft, stage } = this.#editor;
    const page = draft[0] && this.#lockedPageOf(boxOf(draft[0], stage.measure));
    const after = page && next.find((each) => each.key === page.key);
    return Boolean(page && after && (after.box.x0 !== page.box.x0 || after.box.y0 !== page.box.y0));
  }

  /** @param {Box} box */
  #lockedPageOf(box) {
    const page = nearestPage(box, this.#pager.pages);
    return page && isLockedPage(page) ? page : undefined;
  }

  #tieUnsaved() {
    const { board, stage, past } = this.#editor;
    if (past) return;
    for (const { operation } of board.replica.unsaved) {
      const key = keyOf(operation);
      const shown = stage.scene.get(key);
      if (!shown || this.#ties.has(key) || shown.features?.values.frame || shown.features?.values.locked) continue;
      const page = this.#lockedPageOf(/** @type {Box} */ (stage.scene.boxOf(key)));
      if (page) this.#ties.set(key, { pageKey: page.key, box: page.box, dx: shown.dx, dy: shown.dy });
    }
  }

  /** @param {Map<string, import("../core/types.d.ts").OpId>} names the new ids of unsaved operations */
  #rename(names) {
    for (const [key, id] of names) {
      const tie = this.#ties.get(key);
      this.#ties.delete(key);
      if (tie) this.#ties.set(keyOf(id), tie);
    }
  }

  /** It waits until this screen has the whole board and may edit. The mover's own move of an object has the same result. */
  #follow() {
    const editor = this.#editor;
    const { scene } = editor.stage;
    if (scene.version === this.#comparedVersion || !editor.board.replica.isSynced || !editor.canEdit) return;
    this.#comparedVersion = scene.version;
    const boxes = new Map(this.#pager.pages.filter(isLockedPage).map((page) => [page.key, page.box]));
    const moves = [];
    for (const [key, tie] of this.#ties) {
      const shown = scene.get(key);
      const box = boxes.get(tie.pageKey);
      const isUnlocked = !box && scene.get(tie.pageKey);
      if (isUnlocked) this.#ties.delete(key);
      if (!shown || !box) continue;
      const dx = box.x0 - tie.box.x0;
      const dy = box.y0 - tie.box.y0;
      const hasStayed = shown.dx === tie.dx && shown.dy === tie.dy;
      const hasFollowed = shown.dx === tie.dx + dx && shown.dy === tie.dy + dy;
      const hasKeptSize = box.x1 - tie.box.x1 === dx && box.y1 - tie.box.y1 === dy;
      // Somebody has put the object elsewhere on purpose, or has resized the page.
      if (!(hasStayed || hasFollowed) || !hasKeptSize) {
        this.#ties.delete(key);
        continue;
      }
      if (!hasFollowed) moves.push({ shown, dx, dy });
      this.#ties.set(key, { ...tie, box, dx: tie.dx + dx, dy: tie.dy + dy });
    }
    if (!moves.length) return;
    editor.board.adjust(editor.placing(moves));
    editor.say("Your page has moved. What you wrote on it has moved along.");
  }
}
