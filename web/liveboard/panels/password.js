// Asks for the board's password.

import { session } from "/assets/storage.js";
import { byId, fieldById, showSheet } from "../page/elements.js";
import { remember } from "../page/address.js";

const PASSWORD = 3;

/**
 * Takes the server's goodbye: asks for the password if that is what it was about.
 * @param {import("../client/board.js").Board} board @param {string} room
 * @param {{reason: number, text: string}} bye
 */
export function passwordFor(board, room, { reason, text }) {
  if (reason !== PASSWORD) return;
  const wasWrong = board.person.password !== "";
  byId("password-note").textContent = wasWrong ? text : "";
  const sheet = showSheet("password");
  fieldById("password-field").value = "";
  byId("password-form").onsubmit = (event) => {
    event.preventDefault();
    const password = fieldById("password-field").value;
    remember(`liveboard-password-${room}`, password, session);
    sheet.close();
    board.enter({ password });
  };
}
