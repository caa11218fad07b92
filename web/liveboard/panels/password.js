// Asks for the board's password.

import { session } from "/assets/storage.js";
import { byId, fieldById, showSheet } from "../page/elements.js";
import { remember } from "../page/address.js";
import { dropCopies } from "../page/offline.js";

/** @typedef {import("../client/board.js").Board} Board */

const PASSWORD = 3;

/**
 * Takes the server's goodbye: asks for the password if that is what it was about.
 * @param {Board} board
 * @param {{reason: number, text: string}} bye
 */
export function passwordFor(board, { reason, text }) {
  if (reason !== PASSWORD) return;
  const isFirstTry = board.person.password === "" && board.me === 0;
  byId("password-note").textContent = isFirstTry ? "" : text;
  // Each further request with the wrong password would count as a guess.
  adoptPassword(board, "");
  void dropCopies(board.room);
  const sheet = showSheet("password");
  fieldById("password-field").value = "";
  byId("password-form").onsubmit = (event) => {
    event.preventDefault();
    adoptPassword(board, fieldById("password-field").value);
    sheet.close();
    board.link.connect();
  };
}

/** @param {Board} board @param {string} password that this tab sends from now on */
export function adoptPassword(board, password) {
  board.person.password = password;
  remember(`liveboard-password-${board.room}`, password, session);
}
