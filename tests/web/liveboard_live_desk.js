// Desks that follow their pages, as the board's page does.

import { turning } from "../../web/liveboard/client/undo_history.js";
import { idOf } from "../../web/liveboard/core/operations.js";
import { PageFollowers } from "../../web/liveboard/editor/page_followers.js";
import { Pager } from "../../web/liveboard/page/pager.js";
import { Desk } from "./liveboard_desk.js";
import { addPdf } from "./liveboard_page_kit.js";

/** A desk with undo steps and the board's events. */
export class LiveDesk extends Desk {
  stored = "";

  constructor(digit) {
    super(digit);
    this.replica.isSynced = true;
  }

  /** Starts to follow pages, as the page does once the board has a frame. */
  follow() {
    const pager = new Pager({ editor: this.editor, look() {}, pointers: { finish() {}, cancel() {} } });
    const shelf = { read: () => this.stored, write: (text) => Object.assign(this, { stored: text }) };
    new PageFollowers(this.editor, pager, () => {}, shelf);
    return this;
  }

  finishWork(_rights, action) {
    action();
  }

  adjust(bodies) {
    const keys = super.doAll(bodies);
    this.announce();
    return keys;
  }

  doAll(bodies) {
    const keys = super.doAll(bodies);
    this.undoHistory.did(this.replica.unsaved.slice(-bodies.length).map(idOf));
    this.announce();
    return keys;
  }

  save(...others) {
    super.save(...others);
    for (const desk of [this, ...others]) desk.announce();
  }

  turn(isUndo) {
    const before = [...this.scene.marks()];
    const step = isUndo ? this.undoHistory.undo() : this.undoHistory.redo();
    this.adjust(turning(step.sites[this.replica.identity.site], step.visible));
    this.editor.dispatchEvent(new CustomEvent("turned", { detail: { step, before } }));
  }

  announce() {
    for (const name of ["picture", "change"]) this.dispatchEvent(new Event(name));
  }
}

/** A teacher with a PDF of three pages, and a pupil who does not follow pages yet. */
export function lesson() {
  const teacher = new LiveDesk("a").follow();
  const pupil = new LiveDesk("b");
  const keys = addPdf(teacher, 3);
  teacher.save(pupil);
  return { teacher, pupil, keys };
}
