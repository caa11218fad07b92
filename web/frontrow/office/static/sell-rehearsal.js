// Keeps the desk's rehearsal tick from one sale to the next, in this tab and only until payments are real.

import { forget, recall, remember } from "/assets/person.js";
import { session } from "/assets/storage.js";

const KEY = "frontrow.desk.rehearsal";

/** The host marks the tick with `data-kept` while payments are not real. @param {HTMLFormElement} form */
export function keepRehearsalTick(form) {
  const tick = form.querySelector("[name=rehearsal][data-kept]");
  if (!(tick instanceof HTMLInputElement)) {
    forget(KEY, session);
    return;
  }
  // The kept tick is the page's default, and no entry that the clerk has yet to send.
  const restore = () => {
    tick.defaultChecked = recall(KEY, session) !== "";
    tick.checked = tick.defaultChecked;
  };
  const store = () => {
    if (tick.checked) remember(KEY, "1", session);
    else forget(KEY, session);
    tick.defaultChecked = tick.checked;
  };
  // A refused form comes back with its tick.
  if (tick.defaultChecked) store();
  restore();
  tick.addEventListener("change", store);
  // Going back shows the tick as that page had it.
  addEventListener("pageshow", restore);
}
