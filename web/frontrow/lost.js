// Asks for lost tickets. The page has a sentence for each status of the answer.

import { one, whileDisabled } from "/assets/dom.js";
import { requestJson } from "/assets/fetch.js";

const form = /** @type {HTMLFormElement} */ (document.getElementById("lost"));
const said = /** @type {HTMLElement} */ (form.querySelector("[role=status]"));
const button = one("button", HTMLButtonElement, form);

form.addEventListener("submit", async (event) => {
  event.preventDefault();
  said.textContent = "";
  const request = { method: "POST", body: { email: new FormData(form).get("email") }, asksForToken: false };
  const send = () => requestJson("/api/frontrow/lost-tickets", request);
  const { status } = await whileDisabled(button, send).catch((problem) => problem);
  said.textContent = said.getAttribute(`data-${status}`) ?? said.getAttribute("data-failed");
});
button.disabled = false;
