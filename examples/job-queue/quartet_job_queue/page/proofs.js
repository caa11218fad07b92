// Runs the proof, with or without the queue's check.

import { ProblemNote } from "/assets/components/problem-note.js";
import { VerdictMark } from "/assets/components/verdict-mark.js";
import { one, whileDisabled, write } from "/assets/dom.js";
import { requestJson } from "/assets/fetch.js";

const mark = one("verdict-mark", VerdictMark);
const problem = one("problem-note", ProblemNote);
const sentence = one("#sentence", HTMLElement);
const evidence = one("#evidence", HTMLAnchorElement);

/** @param {boolean} checksAttempt */
async function prove(checksAttempt) {
  problem.show(null);
  write(sentence, "");
  evidence.hidden = true;
  mark.verdict = "running";
  try {
    const body = { checks_attempt: checksAttempt };
    const { data } = await requestJson("/api/job-queue/proof", { method: "POST", body, timeout_ms: 60_000 });
    mark.verdict = data.verdict;
    write(sentence, data.sentence);
    evidence.href = data.url;
    evidence.hidden = false;
  } catch (error) {
    mark.verdict = "none";
    problem.show(error);
  }
}

for (const button of one("main", HTMLElement).querySelectorAll("button")) {
  button.addEventListener("click", () => whileDisabled(button, () => prove(button.value === "true")));
  button.disabled = false;
}
