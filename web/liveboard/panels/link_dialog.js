// Adds, changes and removes the link of the selected marks.

import { button, html, write } from "/assets/dom.js";
import { urlFrom } from "../client/addresses.js";
import { linkOf, URL_LENGTH_MAX } from "../client/links.js";
import { keyOf } from "../core/operations.js";
import { byId, showSheet } from "../page/elements.js";
import { opening } from "./link_badges.js";

/** @typedef {import("../editor/editor_state.js").EditorState} EditorState */

/** One undo step. @param {EditorState} editor @param {Iterable<string>} keys @param {string} url "" removes the link */
export function setLink(editor, keys, url) {
  const changed = [...keys].filter((key) => {
    const shown = editor.stage.scene.get(key);
    return shown && linkOf(shown) !== url;
  });
  editor.change(changed, (targets) => ({
    kind: "attach",
    targets,
    key: "link",
    value: JSON.stringify(url ? { url } : {}),
  }));
}

/** @param {EditorState} editor */
export function showLinkDialog(editor) {
  if (!editor.canEdit) return;
  let keys = [...editor.selected];
  const marks = keys.flatMap((key) => editor.stage.scene.get(key) ?? []);
  if (!marks.length) return editor.say("Select an object to give it a link.");
  if (marks.every(({ operation }) => editor.isLocked(operation)))
    return editor.say("Unlock this object to change its link.");
  const url = marks.map(linkOf).find(Boolean) ?? "";
  const field = html("input", {
    id: "link-url",
    type: "text",
    inputmode: "url",
    autocomplete: "off",
    autocapitalize: "off",
    spellcheck: "false",
    placeholder: "https://",
    value: url,
    "aria-describedby": "link-note",
  });
  const note = html("p", { id: "link-note", class: "small", role: "alert" });
  const remove = button("Remove link", () => save(""), { hidden: !url });
  const form = html(
    "form",
    {},
    html("h2", { id: "link-title" }, url ? "Edit link" : "Add link"),
    html("label", { for: field.id }, "Web or mail address"),
    field,
    note,
    html(
      "div",
      { class: "row" },
      html("button", { class: "button button-primary button-small" }, "Save link"),
      url ? html("a", { ...opening(url), class: "button button-small" }, "Open link") : "",
      remove,
      html("button", { type: "button", class: "button button-small", "data-close": true }, "Cancel"),
    ),
  );
  const sheet = html("dialog", { class: "sheet sheet-small", id: "link", "aria-labelledby": "link-title" }, form);
  /** @param {string} next */
  const save = (next) => {
    if (!keys.some((key) => editor.stage.scene.get(key)))
      return write(note, "Somebody deleted this object. Copy the address if you need it.");
    setLink(editor, keys, next);
    sheet.close();
  };
  form.onsubmit = (event) => {
    event.preventDefault();
    const next = urlFrom(field.value);
    if (next || !field.value.trim()) return save(next);
    field.setAttribute("aria-invalid", "true");
    write(note, `Enter an http, https or mailto address of at most ${URL_LENGTH_MAX} characters.`);
  };
  /** Unsaved marks may get other names. @param {Event} event */
  const rename = (event) => {
    const names = /** @type {CustomEvent} */ (event).detail;
    keys = keys.map((key) => (names.get(key) ? keyOf(names.get(key)) : key));
  };
  editor.board.addEventListener("renamed", rename);
  sheet.onclose = () => {
    editor.board.removeEventListener("renamed", rename);
    sheet.remove();
  };
  document.getElementById("link")?.remove();
  byId("say").after(sheet);
  // The dialog gives the focus back to where it was.
  byId("above").focus();
  showSheet("link");
  field.select();
}
