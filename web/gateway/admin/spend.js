// Erases a customer's name or a tag, and then shows the spend anew.

import { one } from "/assets/dom.js";
import { requestJson } from "/assets/fetch.js";
import { attempt, drafts, show } from "./admin.js";

/** @param {number} count @param {string} noun */
const counted = (count, noun) => `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;

/** @param {HTMLFormElement} form */
async function erase(form) {
  const kind = one("[name=kind]", HTMLSelectElement, form).value;
  const name = one("[name=name]", HTMLInputElement, form).value;
  const { data } = await requestJson("/api/gateway/erase", { method: "POST", body: { [kind]: name } });
  drafts.close(form);
  const address = new URL(location.href);
  address.searchParams.delete(kind);
  history.replaceState(null, "", address);
  await show(address.href);
  const done = `Erased the ${kind} from ${counted(data.spend_lines, "line")} of the spend and ${counted(data.requests, "request")}.`;
  const saved = one("[data-saved]", HTMLElement);
  saved.textContent = [data.spend_lines + data.requests > 0 ? done : "", data.warning ?? ""].join(" ").trim();
  saved.focus();
}

document.addEventListener("submit", (event) => {
  const form = event.target;
  if (!(form instanceof HTMLFormElement) || form.dataset.erase === undefined) return;
  event.preventDefault();
  void attempt(() => erase(form), form);
});
