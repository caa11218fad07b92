// Puts a guest's chosen name on the notes that the guest made before choosing it.

import { ownValue } from "../client/attachments.js";
import { idOf } from "../core/operations.js";

/** Only a note's own site can sign it. @param {import("../client/board.js").Board} board @param {string} guestName */
export function signAgain(board, guestName) {
  if (board.role === 0) return;
  const { picture, identity } = board.replica;
  const own = [...picture.shown()].filter(({ operation }) => operation.site === identity.site);
  const notes = own.filter((shown) => ownValue(shown, "author") === guestName);
  if (!notes.length) return;
  const value = board.person.name;
  // During a freeze, the new signatures wait like other unsaved work.
  board.finishWork({ ...board.rights, isFrozen: false }, () =>
    board.adjust(notes.map((note) => ({ kind: "attach", targets: [idOf(note)], key: "author", value }))),
  );
}
