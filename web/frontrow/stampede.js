// The page /frontrow: form, picture, result, earlier runs.

import "/assets/components/copy-text.js";
import { CopyText } from "/assets/components/copy-text.js";
import "/assets/components/percentile-strip.js";
import "/assets/components/tab-set.js";
import { ProblemNote } from "/assets/components/problem-note.js";
import { WORDS } from "/assets/components/verdict-mark.js";
import { html, setDisabled } from "/assets/dom.js";
import { Problem } from "/assets/fetch.js";
import { count, counted, shortMoment, span } from "/assets/format.js";
import { retryImport, wanted } from "/assets/wanted.js";
import { RunResult, stamp } from "./run-result.js";
import { runStampede } from "./runner.js";
import { StampedeForm, wishWords } from "./stampede-form.js";
import { dotWords, layerWords, StampedePicture } from "./stampede-picture.js";

const RUNS_SHOWN_MAX = 50;

const stage = /** @type {HTMLElement} */ (document.querySelector(".stage"));
const picture = /** @type {StampedePicture} */ (document.querySelector("stampede-picture"));
const outcome = /** @type {RunResult} */ (document.querySelector("run-result"));
const problems = /** @type {ProblemNote} */ (document.querySelector("problem-note"));
const phase = /** @type {HTMLElement} */ (document.getElementById("phase"));
const form = new StampedeForm(/** @type {HTMLFormElement} */ (document.getElementById("stampede")), {
  onChange: prepare,
  onFire: (wish) => void fire(wish),
});

let isRunning = false;

const lab = /** @type {HTMLElement} */ (document.getElementById("lab"));
void wanted([lab]).then(() => retryImport(() => import("./lab/lab.js")));
for (const time of document.querySelectorAll(".runs time")) stamp(time, when);
enable();
prepare(fromAddress() ?? form.read() ?? { buyers: 1000, seats: 1, seed: null });
problems.watchPlugin("frontrow", "FrontRow", enable);

/** @param {import("./stampede-form.js").Wish} wish */
function prepare(wish) {
  if (isRunning) return;
  setPhase("empty", `${wishWords(wish)}. ${dotWords(wish.buyers)} Press the button to start.`);
  picture.gather(wish.buyers, wish.seats);
  showRequest(wish);
}

/** @param {import("./stampede-form.js").Wish} wish */
function showRequest(wish) {
  const curl = document.getElementById("curl");
  const body = JSON.stringify({ ...wish, seed: wish.seed ?? undefined });
  if (curl instanceof CopyText) {
    curl.text = `curl -X POST ${location.origin}/api/frontrow/stampede \\\n  -H 'content-type: application/json' \\\n  -d '${body}'`;
  }
}

/** @param {import("./stampede-form.js").Wish} wish */
async function fire(wish) {
  isRunning = true;
  problems.report(null);
  showRequest(wish);
  enable();
  outcome.hidden = true;
  setPhase("running", `${wishWords(wish)}: starting …`);
  stage.scrollIntoView({ block: "nearest" });
  picture.gather(wish.buyers, wish.seats);
  /** @type {any[]} */
  const points = [];
  try {
    const run = await runStampede(wish, {
      onProgress: (point) => {
        points.push(point);
        picture.follow(points);
        setPhase("running", `${count((point.booked ?? 0) + (point.rejected ?? 0))} of ${count(wish.buyers)} have their verdict.`);
      },
      onState: (words) => setPhase("running", words),
    });
    showRun(run);
  } catch (error) {
    problems.report(error);
    if (error instanceof Problem) form.refuse(error.errors);
    setPhase("failed", "The run did not happen, or is not known to have.");
  } finally {
    isRunning = false;
    enable();
  }
}

/** @param {any} run */
function showRun(run) {
  picture.show(run, { play: true });
  outcome.show(run, { ticking: true });
  setPhase("done", `${WORDS[run.verdict ?? "unknown"]}. ${count(run.booked)} booked, ${count(run.rejected)} rejected, ${count(run.oversold)} oversold in ${span(run.elapsed_ms)}. ${layerWords(run)}${faultWords(run)}`);
  phase.parentElement?.scrollIntoView({ block: "nearest" });
  const list = /** @type {HTMLElement} */ (document.getElementById("run-list"));
  list.prepend(runRow(run));
  while (list.children.length > RUNS_SHOWN_MAX) list.lastElementChild?.remove();
  /** @type {HTMLElement} */ (document.getElementById("no-runs")).hidden = true;
}

/** @param {any} run */
function faultWords(run) {
  const [fault] = run.faults ?? [];
  if (fault === undefined) return "";
  const settled = run.unknowns_resolved > 0 ? ` FrontRow looked up ${counted(run.unknowns_resolved, "lost answer")}.` : "";
  return ` ${fault.name === "redis-dead" ? "" : `At ${span(fault.at_ms)}: `}${fault.sentence}${settled}`;
}

/** @param {any} run */
function runRow(run) {
  const cells = /** @type {[string, string][]} */ ([
    [`${count(run.buyers)} × ${count(run.seats)}`, "number"],
    [count(run.booked), "number wide-only"],
    [count(run.rejected), "number wide-only"],
    [count(run.oversold), "number"],
    [span(run.elapsed_ms), "number wide-only"],
  ]);
  const time = html("time", { "data-at": run.started_at ?? "" }, String(run.run_id));
  stamp(time, when);
  return html(
    "tr",
    {},
    html("td", {}, html("a", { href: `/frontrow/runs/${encodeURIComponent(run.run_id)}` }, time)),
    ...cells.map(([text, className]) => html("td", { class: className }, text)),
    html("td", {}, html("verdict-mark", { verdict: run.verdict ?? "unknown" })),
  );
}

/**
 * @param {Date | null} date
 * @returns {string}
 */
function when(date) {
  return shortMoment(date, new Date());
}

function enable() {
  for (const button of form.form.querySelectorAll("button")) setDisabled(button, isRunning || !problems.isPluginUp);
  form.button.textContent = isRunning ? "Running …" : "Start the stampede";
}

/**
 * @param {"empty" | "running" | "done" | "failed"} name
 * @param {string} words
 */
function setPhase(name, words) {
  stage.dataset.phase = name;
  phase.textContent = words;
}

/** @returns {import("./stampede-form.js").Wish | null} values that a link brought along */
function fromAddress() {
  const query = new URLSearchParams(location.search);
  if (!query.has("buyers") && !query.has("seats")) return null;
  const number = (/** @type {string} */ name) => (query.get(name) ? Number(query.get(name)) : Number.NaN);
  const wish = {
    buyers: number("buyers") || 1000,
    seats: number("seats") || 1,
    seed: Number.isFinite(number("seed")) ? number("seed") : null,
  };
  form.set(wish);
  return form.read();
}
