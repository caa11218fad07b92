// The page to which the administrator's link leads. The link's code stands after `#`, which reaches no log.

import { askForToken, SIGN_IN } from "./admin-token.js";
import { one } from "./dom.js";
import { inWords, Problem, requestJson } from "./fetch.js";

const startPage = one(".brand", HTMLAnchorElement).href;
const note = one("main [role=alert]", HTMLElement);
const button = one("[data-token]", HTMLButtonElement);

async function redeemLink() {
  const link = location.hash.slice(1);
  if (link === "") return;
  try {
    await requestJson(SIGN_IN, { method: "POST", body: { link }, asksForToken: false });
    location.replace(startPage);
  } catch (error) {
    const isRefused = error instanceof Problem && error.type === "invalid-link";
    note.textContent = isRefused ? "This link is not valid. It was used already, or has expired." : inWords(error);
    note.hidden = false;
  }
}

button.addEventListener("click", async () => {
  if (await askForToken()) location.replace(startPage);
});
button.disabled = false;
// A second link in the same tab changes only the part after `#`.
addEventListener("hashchange", redeemLink);
await redeemLink();
