// A page for administrators asks for the token, and then loads again.

import { askForToken } from "./admin-token.js";
import { one } from "./dom.js";

const button = one("#admin-needed button", HTMLButtonElement);
button.addEventListener("click", async () => {
  if (await askForToken()) location.reload();
});
button.disabled = false;
