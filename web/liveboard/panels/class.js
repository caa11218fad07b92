// The dialog that finds people by name and sets the owner's rules, and what a page does when those rules change.

import { button, html, write } from "/assets/dom.js";
import { explain } from "/assets/fetch.js";
import { isOwner } from "../client/presence.js";
import { fold } from "../client/search.js";
import { askBoard } from "../page/address.js";
import { byId, fieldById, showSheet } from "../page/elements.js";
import { avatarOf } from "./people.js";

/** @typedef {import("../page/commands.js").App} App */
/** @typedef {import("./people.js").People} People */

/** @param {App} app @param {People} people */
export function showClass({ editor }, people) {
  const { board } = editor;
  const [search, frozen, limited] = [fieldById("class-search"), fieldById("class-frozen"), fieldById("class-limited")];
  byId("class-rules").hidden = !isOwner(board.me);
  search.value = byId("class-note").textContent = "";
  const sheet = showSheet("class");
  /** Returns whether the server took them. @param {object} body rules */
  const set = async (body) => {
    write(byId("class-note"), "");
    return askBoard(board, "/rules", { method: "PATCH", body }).catch((error) => {
      write(byId("class-note"), `${explain(error).headline}. Try again.`);
      showRules(board);
    });
  };
  frozen.onchange = () => set({ frozen: frozen.checked });
  limited.onchange = () => set({ others: !limited.checked });
  byId("class-gather").onclick = async () => (await set({ view: Object.values(editor.view.box) })) && sheet.close();
  const rowOf = (/** @type {any} */ person) => {
    const row = button("", () => people.follow(person.number), { class: "menu-item", "data-person": person.number });
    const role = isOwner(person.number) ? html("b", {}, "Owner") : html("small", {}, person.role ? "" : "view only");
    row.append(avatarOf(person), html("bdi", {}, person.name), role);
    row.addEventListener("click", () => sheet.close());
    return html("li", {}, row);
  };
  search.oninput = people.onList = () => {
    if (!sheet.open) return;
    const wanted = fold(search.value.trim());
    const found = people.all.filter(({ number, name }) => number !== board.me && fold(name).includes(wanted));
    people.fill(byId("class-people"), found.length ? found.map(rowOf) : [html("li", {}, "Nobody found.")]);
  };
  people.onList();
  showRules(board);
}

/** @param {App} app @param {People} people @param {any} before the rules @param {any} now */
export function applyRules({ editor, pointers }, people, before, now) {
  const { board } = editor;
  showRules(board);
  if (now.gatherings > before.gatherings) {
    editor.say(isOwner(board.me) ? "Everybody now sees your view." : "The owner brought you to their view.");
    // A stroke would otherwise go on at the new place, with a line across the board.
    pointers.finish();
    people.show(now.view, true);
  }
  if (isOwner(board.me) || board.role === 0) return;
  if (before.frozen && !now.frozen) editor.say("You can draw again.");
  if (now.others !== before.others) editor.say(`You can now edit ${now.others ? "all" : "only your own"} drawings.`);
  if (now.frozen || (before.others && !now.others)) editor.select([]);
}

/** @param {App["editor"]["board"]} board */
function showRules({ rules }) {
  fieldById("class-frozen").checked = rules?.frozen;
  fieldById("class-limited").checked = !rules?.others;
}
