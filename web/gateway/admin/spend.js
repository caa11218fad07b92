// Erases a customer's name or a tag, and then shows the spend anew.

import { confirmed } from "/assets/confirm.js";
import { one } from "/assets/dom.js";
import { requestJson } from "/assets/fetch.js";
import { attemptOnce, drafts, show, tell } from "./admin.js";

/** @param {number} count @param {string} noun */
const counted = (count, noun) => `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;

/** @param {HTMLFormElement} form */
async function erase(form) {
  const kind = one("[name=kind]", HTMLSelectElement, form).value;
  const name = one("[name=name]", HTMLInputElement, form).value;
  const words = `This removes “${name}” from the spend and the request log, with its kept prompts and answers. You cannot undo it.`;
  if (!(await confirmed(`Erase this ${kind}?`, words, "Erase for good"))) return;
  const { data } = await requestJson("/api/gateway/erase", { method: "POST", body: { [kind]: name } });
  drafts.close(form);
  const address = new URL(location.href);
  address.searchParams.delete(kind);
  history.replaceState(null, "", address);
  await show(address.href);
  const done = `Erased the ${kind} from ${counted(data.spend_lines, "line")} of the spend and ${counted(data.requests, "request")}.`;
  tell([data.spend_lines + data.requests > 0 ? done : "", data.warning ?? ""].join(" ")).focus();
}

document.addEventListener("submit", (event) => {
  const form = event.target;
  if (!(form instanceof HTMLFormElement) || form.dataset.erase === undefined) return;
  event.preventDefault();
  attemptOnce(form, () => erase(form));
});
