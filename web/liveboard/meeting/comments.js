// The comments panel: one thread per mark.

import { button, html, write } from "/assets/dom.js";
import { isComposing } from "../page/shortcuts.js";
import { unappliedOf } from "../page/unapplied.js";
import { threadsOf } from "./state.js";
import { captionOf, currentMark, form, markLink, me, panel, randomId, render } from "./widgets.js";
import { VALUE_BYTES_MAX } from "../core/properties.js";

/** @param {import("../page/commands.js").App} app */
export function createComments(app) {
  const { editor, editor: { board } } = app;
  const field = html("textarea", { id: "comment-text", rows: 3, dir: "auto", required: true });
  const composer = form("Comment", field, "Post comment", post);
  const hint = html("p", { class: "small soft" });
  const list = html("div", { id: "threads" });
  const side = panel(app, "Comments", hint, composer, list);
  /** The key of the mark that the text in the field is for. */
  let about = "";
  field.addEventListener("keydown", (event) => event.key === "Enter" && (event.ctrlKey || event.metaKey) && !isComposing(event) && composer.requestSubmit());
  field.addEventListener("input", () => {
    keepDraft();
    if (!field.value) update();
  });

  /** Stores the unposted text for the next visit, and keeps the status from saying "Saved". */
  function keepDraft() {
    unappliedOf(app).keepComment(field.value);
    editor.dispatchEvent(new CustomEvent("commenting", { detail: field.value.trim() !== "" }));
  }

  function post() {
    const comment = { id: randomId(), person: me, name: board.person.name, text: field.value.trim(), at: Date.now() };
    const targets = editor.idsOf([about]);
    if (!comment.text || !targets.length) return;
    if (new Blob([JSON.stringify(comment)]).size > VALUE_BYTES_MAX) return editor.say("This comment is too long. Split it into several.");
    board.attach(targets, "comment", comment);
    field.value = "";
    keepDraft();
  }

  /** @param {import("./state.js").Thread} thread */
  function threadElement({ key, comments, written, isResolved }) {
    const attach = (/** @type {string} */ name, /** @type {object} */ value) => board.attach(editor.idsOf([key]), name, value);
    const items = comments.map(({ id, person, name, text, at }) => {
      const time = new Date(at).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "short" });
      const remove = person === me && editor.canEdit ? button("Delete", () => attach("comment", { id, person }), { class: "mark-link" }) : "";
      return html("div", {}, html("p", { class: "small soft" }, html("bdi", {}, name), ` · ${time} `, remove), html("p", { class: "comment", dir: "auto" }, text));
    });
    const resolve = editor.canEdit ? button(isResolved ? "Reopen" : "Resolve", () => attach("resolved", { seen: isResolved ? 0 : written })) : "";
    const body = isResolved ? [html("details", {}, html("summary", {}, "Resolved"), ...items)] : items;
    return html("section", { class: "thread" }, html("div", { class: "panel-head" }, markLink(app, key), resolve), ...body);
  }

  /** A half-written comment on a deleted mark must not go to the next one. */
  function offerBack() {
    const loss = { mark: about, reason: /** @type {const} */ ("commented"), text: field.value };
    field.value = "";
    keepDraft();
    unappliedOf(app).offer(loss);
  }

  /** @returns {import("./meeting.js").Badge[]} */
  function update() {
    const current = currentMark(app);
    if (about && field.value.trim() && !board.replica.picture.get(about)) offerBack();
    // A half-written comment stays with its mark when another one is selected.
    if (!about || !field.value.trim()) about = current;
    const order = (/** @type {import("./state.js").Thread} */ { key, isResolved }) => (key === current ? -1 : Number(isResolved));
    const threads = threadsOf(board.replica.picture).sort((one, other) => order(one) - order(other));
    composer.hidden = !about || !editor.canEdit;
    write(hint, !editor.canEdit ? "You can only view this board now." : about ? `About: ${captionOf(app, about)}` : "Select an object to comment on it.");
    render(list, [threads, threads.map(({ key }) => captionOf(app, key)), editor.canEdit], () => threads.map(threadElement));
    return threads.flatMap(({ key, comments, isResolved }) => (isResolved ? [] : { key, kind: /** @type {const} */ ("comment"), count: comments.length }));
  }

  function open() {
    if (editor.canEdit) editor.choose("select");
    update();
    side.open();
    field.focus();
  }

  return { open, update };
}
