// Lets a person give their name: in the menu, and in a prompt that a guest gets when others are there.

import { recall, remember, signedIn } from "../page/address.js";
import { byId, fieldById } from "../page/elements.js";

const SKIPPED = "liveboard-name-skipped";
const GUEST = /^Guest \d{4}$/;

/** @param {import("../client/board.js").Board} board @param {boolean} isDemo a demo board does not ask by itself */
export function offerNaming(board, isDemo) {
  byId("about").hidden = Boolean(signedIn);
  if (signedIn) return;
  const prompt = byId("joining");
  const close = () => {
    prompt.hidden = true;
    byId("above").focus();
  };
  fieldById("name").value = board.person.name;
  for (const field of [fieldById("name"), fieldById("joining-name")]) {
    field.form?.addEventListener("submit", (event) => {
      event.preventDefault();
      const name = field.value.trim().slice(0, field.maxLength);
      if (!name) return;
      remember("liveboard-name", name);
      fieldById("name").value = name;
      byId("menu").hidePopover();
      close();
      const before = board.person.name;
      board.enter({ name });
      if (GUEST.test(before) && name !== before)
        void import("../editor/signatures.js").then(({ signAgain }) => signAgain(board, before));
    });
  }
  byId("joining-skip").onclick = () => {
    remember(SKIPPED, "yes");
    close();
  };
  byId("people").addEventListener("click", ({ target }) => {
    if (!(target instanceof Element && target.closest(`[data-person="${board.me}"]`))) return;
    prompt.hidden = false;
    fieldById("joining-name").focus();
  });
  let mayAsk = !isDemo && !recall(SKIPPED);
  board.addEventListener("people", () => {
    const { name } = board.person;
    if (!mayAsk || ![...board.others.people.values()].some((other) => other.name !== name)) return;
    mayAsk = false;
    if (GUEST.test(name)) prompt.hidden = false;
  });
}
