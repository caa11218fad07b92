// The page to which the administrator's link leads. The link's code stands after `#`, which reaches no log.

import { askForToken, SIGN_IN } from "./admin-token.js";
import { ProblemNote } from "./components/problem-note.js";
import { one } from "./dom.js";
import { requestJson } from "./fetch.js";

const startPage = one(".brand", HTMLAnchorElement).href;
const button = one("[data-token]", HTMLButtonElement);

async function redeemLink() {
  const link = location.hash.slice(1);
  if (link === "") return;
  try {
    await requestJson(SIGN_IN, { method: "POST", body: { link }, asksForToken: false });
    location.replace(startPage);
  } catch (error) {
    one("problem-note", ProblemNote).show(error);
  }
}

button.addEventListener("click", async () => {
  if (await askForToken()) location.replace(startPage);
});
button.disabled = false;
// A second link in the same tab changes only the part after `#`.
addEventListener("hashchange", redeemLink);
await redeemLink();
