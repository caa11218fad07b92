// The part of the Share dialog in which an owner sets, changes and removes the board's password.

import { confirmed } from "/assets/confirm.js";
import { one, whileDisabled, write } from "/assets/dom.js";
import { askBoard } from "../page/address.js";
import { byId, fieldById } from "../page/elements.js";
import { dropCopies } from "../page/offline.js";
import { adoptPassword } from "./password.js";

/** @typedef {import("../client/board.js").Board} Board */

/**
 * @param {Board} board
 * @param {any} about the room, as its route describes it
 * @param {(step: () => Promise<unknown>) => Promise<void>} act runs a step, and shows the dialog again
 */
export function offerPassword(board, { has_password: hasPassword, access }, act) {
  const field = fieldById("new-password");
  const save = one("#save-password", HTMLButtonElement);
  const remove = one("#remove-password", HTMLButtonElement);
  write(save, hasPassword ? "Change password" : "Set password");
  remove.hidden = !hasPassword;
  const who = access === "open" ? "Anybody who knows its address" : "Anybody with a link";

  async function set() {
    await change(board, field.value);
    field.value = "";
    const done = `The password is ${hasPassword ? "changed" : "set"}.`;
    write(byId("sharing-note"), `${done} Everybody else is disconnected until they enter it.`);
  }

  async function unset() {
    await change(board, "");
    write(byId("sharing-note"), `The password is removed. ${who} can open the board.`);
  }

  byId("password-setting").onsubmit = (event) => {
    event.preventDefault();
    void whileDisabled(save, () => act(set));
  };
  remove.onclick = async () => {
    if (!(await confirmed("Remove the password?", `${who} can then open this board.`, "Remove password"))) return;
    await whileDisabled(remove, () => act(unset));
    if (remove.hidden) field.focus();
  };
}

/** The server disconnects all tabs, so this one leaves first, and returns with the new password. @param {Board} board @param {string} password "" for none */
async function change(board, password) {
  board.link.pause();
  try {
    await askBoard(board, "/password", password ? { method: "PUT", body: { password } } : { method: "DELETE" });
    adoptPassword(board, password);
    if (password) await dropCopies(board.room);
  } finally {
    board.link.connect();
  }
}
