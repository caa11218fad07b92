// Deletes a job, after a confirmation.

import { ProblemNote } from "/assets/components/problem-note.js";
import { confirmed } from "/assets/confirm.js";
import { one, whileDisabled, write } from "/assets/dom.js";
import { requestJson } from "/assets/fetch.js";

const problem = one("problem-note", ProblemNote);
const said = one("#said", HTMLElement);

/** @param {HTMLButtonElement} button */
async function remove(button) {
  const id = button.value;
  if (!(await confirmed(`Delete job ${id}?`, "Its result is deleted too. You cannot undo this.", "Delete job"))) return;
  problem.show(null);
  await requestJson(`/api/job-queue/jobs/${id}`, { method: "DELETE" });
  button.closest("tr")?.remove();
  write(said, `Deleted job ${id}.`);
  said.focus();
}

for (const button of one("main", HTMLElement).querySelectorAll("button")) {
  const work = () => remove(button).catch((error) => problem.show(error));
  button.addEventListener("click", () => whileDisabled(button, work));
  button.disabled = false;
}
