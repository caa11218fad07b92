// Asks for lost tickets. The page has a sentence for each status of the answer.

import { requestJson } from "/assets/fetch.js";

const form = /** @type {HTMLFormElement} */ (document.getElementById("lost"));
const said = /** @type {HTMLElement} */ (form.querySelector("[role=status]"));

form.addEventListener("submit", async (event) => {
  event.preventDefault();
  said.textContent = "";
  const request = { method: "POST", body: { email: new FormData(form).get("email") }, asksForToken: false };
  const { status } = await requestJson("/api/frontrow/lost-tickets", request).catch((problem) => problem);
  said.textContent = said.getAttribute(`data-${status}`) ?? said.getAttribute("data-failed");
});
form.querySelector("button")?.removeAttribute("disabled");
