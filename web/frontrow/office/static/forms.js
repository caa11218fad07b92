// What all forms of the office do in a browser: they are current after Back, and no button drops what was typed.

import { one } from "/assets/dom.js";
import { Drafts } from "/assets/drafts.js";
import { SaveFirst } from "./save-first.js";
import { editsAmong, markUnseen } from "./shown.js";

const ACTING = "main form[method=post]";

const dialog = one("#save-first", HTMLDialogElement);
const { kept = "", unanswered = "", unkept = "", discard = "", session = "", answer } = dialog.dataset;
/** @type {Drafts} */
const drafts = new Drafts({
  item: "frontrow:drafts",
  owner: session,
  acting: ACTING,
  words: { kept, unanswered, unkept, discard },
  onOvertaken: markUnseen,
  hasEdits: (form) => editsAmong(form, drafts.typedIn(form)).length > 0,
  isAnswer: answer !== undefined,
});
const saveFirst = new SaveFirst(dialog, drafts);

// The page's own scripts have run by then, and notice each restored entry.
addEventListener("DOMContentLoaded", () => {
  drafts.arrive();
  saveFirst.arrive();
});
// A cached page still has the id and the stored values of its first visit.
addEventListener("pageshow", ({ persisted }) => {
  if (persisted && document.querySelector(ACTING) !== null) drafts.reload();
});
