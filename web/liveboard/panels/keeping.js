// Keeps the drawing of a demo board, or of a board that has ended, by copying it to a new board of this person.

import { html } from "/assets/dom.js";
import { inWords, Problem } from "/assets/fetch.js";
import { session } from "/assets/storage.js";
import { Board } from "../client/board.js";
import { namedMarksOf } from "../client/board_file.js";
import { isGreeting } from "../client/greeting.js";
import { Images } from "../client/images.js";
import { rememberBoard } from "../client/my_boards.js";
import { withSettings } from "../client/settings.js";
import { compareRanks } from "../core/features.js";
import { keyOf } from "../core/operations.js";
import { Picture } from "../core/picture.js";
import { pollsForFile, pollsFromFile } from "../meeting/results.js";
import { askBoard, credentialsOf, headersOf, placeOf, remember } from "../page/address.js";
import { byId, showSheet } from "../page/elements.js";
import { createRoom, enterRoom } from "./boards.js";

/** @typedef {import("../page/commands.js").App} App */

/** @param {App} app @param {() => unknown} [leave] goes on without the drawing; if there is none, the copy starts at once @param {object} [wish] for the new board */
export function offerKeeping(app, leave, wish) {
  const [sheet, yes, note] = [showSheet("keeping"), byId("keeping-yes"), byId("keeping-note")];
  const closed = new AbortController();
  sheet.onclose = () => closed.abort();
  [note.textContent, yes.ariaDisabled, byId("keeping-no").hidden] = ["", null, !leave];
  byId("keeping-no").onclick = () => {
    sheet.close("leave");
    leave?.();
  };
  yes.onclick = async () => {
    if (yes.ariaDisabled) return;
    [note.textContent, yes.ariaDisabled] = ["Saving …", "true"];
    try {
      const { made, lacking } = await copyToNewBoard(app, closed.signal, wish);
      // Inside another site, only an embedded page may show.
      if (window !== top)
        return note.replaceChildren(
          html("a", { href: made.owner_url, target: "_blank" }, "Saved. Open your board"),
          ` ${lacking}`,
        );
      remember(
        "liveboard-greeting",
        `Your drawing is saved. You own this board, and My boards lists it. ${lacking}`,
        session,
      );
      sheet.close("leave");
      enterRoom(made);
    } catch (error) {
      if (closed.signal.aborted) return;
      const why = error instanceof Problem ? inWords(error) : /** @type {Error} */ (error).message;
      [note.textContent, yes.ariaDisabled] = [`Not saved. ${why} The drawing is still on this page.`, null];
    }
  };
  if (!leave) yes.click();
}

/** Returns the new board once the server has saved all of it, and what it lacks. @param {App} app @param {AbortSignal} signal @param {{title?: string, password?: string}} [wish] */
async function copyToNewBoard(app, signal, wish) {
  const { board, stage } = app.editor;
  const title = wish?.title || (board.title === "Demo" ? "" : board.title) || "My drawing";
  const made = await createRoom({ ...wish, title });
  const place = placeOf(new URL(made.owner_url, location.href));
  // A client of its own is free of the faults that this page has switched on.
  const person = { ...board.person, ...credentialsOf(place), password: wish?.password ?? "" };
  const copy = new Board(place.socket, async () => ({ state: "offline", words: "" }), person);
  try {
    const picture = pictureOf(app);
    const shown = [...picture.shown()]
      .filter((each) => !isGreeting(each))
      .map((each) => stage.bindings.look(each, picture))
      .sort(compareRanks);
    const keys = shown.map(({ operation }) => keyOf(operation));
    const marks = namedMarksOf(shown, keys);
    const votes = pollsFromFile(pollsForFile(picture, shown), marks, copy.replica);
    copy.doAll([...withSettings(marks, copy.replica), ...votes]);
    const types = new Map(marks.flatMap((mark) => (mark.kind === "image" ? [[mark.sha256, mark.type]] : [])));
    let lostPictures = 0;
    for (const [hash, type] of types) {
      const file = await (await app.images()).detail.file(hash);
      if (file) await new Images(copy.room, headersOf(person)).put(new Blob([file], { type }));
      else if (!board.hasEnded) throw new Error("A picture did not load. Try again, or delete its empty frame.");
      else lostPictures += 1;
    }
    await save(copy);
    signal.throwIfAborted();
    const pictures = lostPictures
      ? ` It also lacks ${lostPictures === 1 ? "1 picture" : `${lostPictures} pictures`} that the old board took with it.`
      : "";
    return { made, lacking: `The copy lacks the old board's History.${pictures}` };
  } catch (error) {
    // Half a copy would use up this person's share. If the host is away, My boards lists it for a later deletion.
    const known = { owner: made.owner_url, edit: made.edit_url, title: made.title };
    askBoard(copy, "", { method: "DELETE" }).catch(() => rememberBoard(made.room, known));
    throw error;
  } finally {
    copy.link.setFault("cut", true);
  }
}

/** A disconnected screen has strokes that the other screen lacks. @param {App} app */
function pictureOf({ editor: { board }, secondBoard }) {
  if (!secondBoard || !("twoScreens" in document.documentElement.dataset)) return board.replica.picture;
  const picture = new Picture();
  for (const { saved, unsaved } of [board.replica, secondBoard.replica])
    for (const { operation } of [...saved.entries, ...unsaved]) picture.add(operation);
  return picture;
}

/** Connects, and resolves when the server has confirmed every operation. @param {Board} board */
function save(board) {
  const { link, replica } = board;
  return new Promise((resolve, reject) => {
    const full = () => reject(new Error("The host has no space for it. Delete one of your boards, or save a file."));
    board.addEventListener("lost", full);
    link.addEventListener("frame", (event) => /** @type {CustomEvent} */ (event).detail.type === "refused" && full());
    link.addEventListener("state", () => {
      if (!["connecting", "live"].includes(link.state)) reject(new Error("The connection was lost. Try again."));
    });
    board.addEventListener("change", () => replica.isSynced && !replica.unsaved.length && resolve(null));
    link.connect();
  });
}
