// Keeps the tabs of a person together: a sign-out in one ends the others. The larger parts load only then.

import { keepInTabOnly, LAST_PERSON, signedIn, signOut } from "./person.js";
import { local } from "./storage.js";

const id = signedIn?.id ?? "";
const tabs = new BroadcastChannel(LAST_PERSON);

/** A page with work that it alone has objects to being closed. */
const hasUnsavedWork = () => !dispatchEvent(new Event("beforeunload", { cancelable: true }));

tabs.onmessage = ({ data }) => {
  if (data.id !== id) return;
  if (data.type === "signed-out") void endPage();
  else if (data.type === "asking" && hasUnsavedWork()) tabs.postMessage({ type: "unsaved", id });
};

/** Without its host the page cannot load the checks, and the form removes nothing. @param {HTMLFormElement} form */
export async function submitSignOut(form) {
  const checks = await import("./sign-out.js").catch(() => null);
  if (checks && !(await checks.prepareSignOut(form, tabs))) return;
  dropKey();
  form.submit();
}

/** A page takes a secret key out of its address. A problem page in its place leaves the key there, for Try again. */
function dropKey() {
  const hasKey = /[?&#]key=/.test(location.href);
  if (hasKey) history.replaceState(history.state, "", location.pathname);
}

/** If the notice cannot be loaded, the page stays blank. */
async function endPage() {
  signOut.abort();
  tabs.close();
  keepInTabOnly("");
  dropKey();
  document.title = "";
  document.documentElement.hidden = true;
  (await import("./signed-out-notice.js")).showOnlyNotice();
}

// Back must ask the host, because the person may have signed out, or another one may have signed in.
addEventListener("pagehide", ({ persisted }) => {
  document.documentElement.hidden = persisted || signOut.signal.aborted;
});
addEventListener("pageshow", ({ persisted }) => persisted && location.reload());

const previous = local.getItem(LAST_PERSON);
try {
  local.setItem(LAST_PERSON, id);
} catch {
  // It is full.
}
if (previous !== null && previous !== id) void import("./sign-out.js").then(({ dropCachedPages }) => dropCachedPages());
