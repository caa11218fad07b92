// Notices that the page's sign-in has ended, and holds back forms until there is a new one.

import { signIn } from "./fetch.js";

const ANSWER_MS = 3000;
const AGAIN_MS = 2000;
const notice = /** @type {HTMLElement} */ (document.getElementById("sign-in"));
/** @type {WeakSet<HTMLFormElement>} */
const checked = new WeakSet();

signIn.hasEnded = async () => {
  try {
    // A proxy redirects to its provider, or refuses.
    const answer = await fetch("/-/person", { redirect: "manual", signal: AbortSignal.timeout(ANSWER_MS) });
    const isRefused = answer.type === "opaqueredirect" || [401, 403].includes(answer.status);
    notice.hidden = answer.ok ? (await answer.json()).person?.id === notice.dataset.id : !isRefused;
  } catch {
    // The network has failed, and the page says so itself.
    notice.hidden = true;
  }
  return !notice.hidden;
};
setInterval(async () => {
  // Connections then try again at once.
  if (!(notice.hidden || document.hidden || (await signIn.hasEnded()))) dispatchEvent(new Event("online"));
}, AGAIN_MS);

// On its way through a sign-in, a form would lose its fields.
addEventListener("submit", async (event) => {
  const form = /** @type {HTMLFormElement} */ (event.target);
  if (checked.delete(form) || event.defaultPrevented || form.getAttribute("method") !== "post") return;
  event.preventDefault();
  if (await signIn.hasEnded()) return;
  checked.add(form);
  form.requestSubmit(event.submitter);
});
