// The editor of seat plans put together: what its buttons do, files, and saving.

import { html, setDisabled } from "/assets/dom.js";
import { reach } from "/assets/fetch.js";
import { csvOf, draftOfCsv } from "./csv.js";
import { EditorState } from "./editor-state.js";
import { draftOf, planOf } from "./draft.js";
import { CanvasInput } from "./canvas-input.js";
import { clearOf, drawnRows } from "./layout.js";
import { faultOf, isMarked, mark, readNumber, reveal } from "./marks.js";
import { strayLabels } from "./numbering.js";
import { Panel, part } from "./panel.js";

/** @typedef {{title: string, url: string}} Link */

const AREA_PEOPLE = 100;
/** How far behind the last row a new standing area begins. */
const AREA_M = 3;

const editor = part("plan-editor");
const words = editor.dataset;
const desk = new EditorState();
const panel = new Panel(desk, words);
const hand = new CanvasInput(part("plan-canvas"), desk, rowOptions);

/** @type {Record<string, () => unknown>} */
const actions = {
  save,
  undo: () => desk.undo(),
  redo: () => desk.redo(),
  fit: () => hand.fit(),
  closer: () => hand.zoom(1.25),
  further: () => hand.zoom(0.8),
  "add-rows": addRows,
  "whole-row": () => desk.widen("row"),
  "whole-section": () => desk.widen("section"),
  copy: () => desk.copy(),
  remove: () => desk.remove(),
  number: () => label("number", (first, without) => desk.number(part("number-scheme").value, first, without)),
  "name-rows": () => label("row", (first, without) => desk.nameRows(first, without)),
  bend: () => withNumber("shape-bend", (metres) => desk.bend(metres)),
  turn: () => withNumber("shape-turn", (degrees) => desk.turn(degrees)),
  aisle: () => withNumber("shape-aisle", (metres) => desk.openAisles(metres)),
  "add-area": addArea,
  "add-tier": () => panel.addTier(),
  "export-json": () => isComplete() && download("json", "application/json", JSON.stringify(planOf(desk.draft), null, 1)),
  "export-csv": () => isComplete() && download("csv", "text/csv", csvOf(desk.draft)),
};

editor.addEventListener("click", (event) => {
  const button = event.target instanceof Element ? event.target.closest("button") : null;
  const { do: action, tool } = button?.dataset ?? {};
  if (action) actions[action]?.();
  if (tool) choose(tool);
});
part("panel-rows").addEventListener("change", () => {
  rowOptions();
  readNumber(part("rows-seats"));
});
part("plan-file").addEventListener("change", openFile);
desk.addEventListener("change", showSteps);
addEventListener("beforeunload", (event) => {
  if (!desk.isSaved) event.preventDefault();
});
addEventListener("keydown", (event) => {
  if (!(event.ctrlKey || event.metaKey) || event.target instanceof HTMLInputElement) return;
  const key = event.key.toLowerCase();
  if (key === "z") event.shiftKey ? desk.redo() : desk.undo();
  else if (key === "y") desk.redo();
  else if (key === "s") void save();
  else return;
  event.preventDefault();
});
showSteps();
void start();

async function start() {
  if (!words["documentUrl"]) return;
  const answer = await reach(words["documentUrl"]).catch(() => null);
  if (!answer?.ok) return tell([words["failed"] ?? ""], []);
  const draft = draftOf(await answer.json());
  // A copy needs a name of its own.
  if (words["isCopy"]) draft.name = "";
  desk.open(draft, !words["isCopy"]);
  hand.fit();
}

/** Whether the draft has all that was typed. Says what is wrong otherwise. */
function isComplete() {
  // A field only reports its change when it loses the focus, and some browsers leave the focus there at a tap.
  if (document.activeElement instanceof HTMLInputElement) document.activeElement.blur();
  panel.takeName();
  const [first] = panel.refused;
  if (!first) return true;
  part("plan-saved").textContent = words["unsaved"] ?? "";
  tell([words["refused"] ?? "", ...panel.refused.map(faultOf)], []);
  reveal(first);
  return false;
}

async function save() {
  if (!isComplete()) return;
  if (!desk.draft.name) {
    part("plan-name").focus();
    return tell([words["missingName"] ?? ""], []);
  }
  const { draft } = desk;
  const sent = JSON.stringify(planOf(draft));
  const found = await send(`${words["saveUrl"]}?revision=${words["revision"]}`, sent, { "x-form-id": words["formId"] ?? "" });
  if (!found) return;
  words["revision"] = String(found.revision);
  words["saveUrl"] = found.url;
  history.replaceState(null, "", found.url);
  desk.isSaved = JSON.stringify(planOf(desk.draft)) === sent;
  panel.show();
  if (desk.isSaved) part("plan-saved").textContent = words["saved"] ?? "";
  showNotReached(found.not_reached ?? []);
}

/** @param {Link[]} performances those that keep their places until they take the plan over */
function showNotReached(performances) {
  const box = part("plan-not-reached");
  const items = performances.map(({ title, url }) => html("li", {}, html("a", { href: url }, title)));
  box.querySelector("ul")?.replaceChildren(...items);
  box.hidden = items.length === 0;
}

/**
 * Sends a plan, and shows what is wrong with it.
 * @param {string} url
 * @param {string | Blob} body
 * @param {Record<string, string>} more headers
 * @param {string[]} [warned] earlier warnings, which stay
 * @returns {Promise<{revision: number, url: string, warnings: string[], not_reached?: Link[]} | null>}
 */
async function send(url, body, more, warned = []) {
  const headers = { "content-type": "application/json", "x-form-token": words["token"] ?? "", ...more };
  try {
    const answer = await reach(url, { method: "POST", headers, body });
    const found = await answer.json();
    tell(answer.ok ? [] : (found.faults ?? [found.detail]), [...warned, ...(found.warnings ?? [])]);
    return answer.ok ? found : null;
  } catch {
    tell([words["failed"] ?? ""], warned);
    return null;
  }
}

/**
 * @param {string[]} faults
 * @param {string[]} warnings
 */
function tell(faults, warnings) {
  for (const [id, texts] of /** @type {const} */ ([["plan-faults", faults], ["plan-warnings", warnings]])) {
    const box = part(id);
    box.querySelector("ul")?.remove();
    box.append(html("ul", {}, ...texts.map((text) => html("li", {}, text))));
    box.hidden = texts.length === 0;
  }
}

/**
 * @param {string} id
 * @param {(value: number) => void} act gets the field's number, if it has one
 */
function withNumber(id, act) {
  const value = readNumber(part(id));
  if (value === null) reveal(part(id));
  else act(value);
}

/**
 * Labels the selected seats or rows, unless a typed label would have no effect.
 * @param {"number" | "row"} kind the beginning of the fields' ids
 * @param {(first: string, without: string) => string[]} act returns the listed labels that are left over, and then changes nothing
 */
function label(kind, act) {
  const first = part(`${kind}-first`);
  const without = part(`${kind}-without`);
  if (!panel.isFilled(first.id)) return reveal(first);
  if (!mark(without, sentenceAbout("stray", strayLabels(first.value, without.value)))) return reveal(without);
  if (!mark(first, sentenceAbout("leftOver", act(first.value, without.value)))) reveal(first);
}

/**
 * @param {string} name of a sentence in `words`
 * @param {string[]} labels
 * @returns {string} "" without labels
 */
function sentenceAbout(name, labels) {
  return labels.length > 0 ? (words[name]?.replace("{labels}", () => labels.join(" ")) ?? "") : "";
}

/** What the panel says about new rows, or null while one of its fields is refused. */
function rowOptions() {
  const hasSection = panel.isFilled("rows-section");
  const rows = readNumber(part("rows-count"));
  const seat_m = readNumber(part("rows-seat"));
  const row_m = readNumber(part("rows-row"));
  const bend = readNumber(part("rows-bend"));
  if (!hasSection || rows === null || seat_m === null || row_m === null || bend === null) return null;
  return { section: part("rows-section").value.trim(), tier: part("rows-tier").value, rows, seat_m, row_m, bend };
}

function addRows() {
  const options = rowOptions();
  const seats = readNumber(part("rows-seats"));
  if (options === null || seats === null) return [...part("panel-rows").querySelectorAll("input")].find(isMarked)?.focus();
  const half = ((seats - 1) * options.seat_m) / 2;
  const { x, y } = hand.middle;
  const hall = { stage: desk.draft.stage, ...options };
  const inMiddle = drawnRows({ start: { x: x - half, y }, end: { x: x + half, y }, ...hall });
  const rows = clearOf(inMiddle, desk.draft.seats, hall);
  desk.addRows(rows, options);
  if (rows !== inMiddle) hand.fit();
}

function addArea() {
  const { draft } = desk;
  const names = new Set(draft.areas.map((area) => area.name));
  let name = words["area"] ?? "";
  for (let n = 2; names.has(name); n++) name = `${words["area"]} ${n}`;
  const last = [draft.stage, ...draft.seats, ...draft.areas].reduce((far, { y }) => Math.max(far, y), -Infinity);
  const area = { name, tier: draft.tiers[0]?.code ?? "", capacity: AREA_PEOPLE, x: draft.stage.x, y: last + AREA_M };
  desk.change(() => draft.areas.push(area));
  desk.select([], area);
  hand.fit();
}

async function openFile() {
  const [file] = part("plan-file").files ?? [];
  if (!file) return;
  panel.takeName();
  // The server knows the encodings and the habits of spreadsheets.
  const read = await send(words["readUrl"] ?? "", file, { "content-type": "application/octet-stream" });
  part("plan-file").value = "";
  if (read) await open(read, file.name.replace(/\.\w+$/, ""));
  // On a phone the file's field is far below the messages.
  editor.querySelector(".notice:not([hidden])")?.scrollIntoView({ block: "nearest" });
}

/**
 * @param {{json?: string, table?: string, warnings: string[]}} read a file, as the server has read it
 * @param {string} name for a plan that has none
 */
async function open({ json, table, warnings }, name) {
  try {
    const draft = json ? draftOf(JSON.parse(json)) : draftOfCsv(table ?? "", desk.draft);
    desk.open({ ...draft, name: draft.name || name });
    hand.fit();
  } catch {
    return tell([words["unreadable"] ?? ""], []);
  }
  // The file itself: what cannot be right in it should not be put right without a word.
  await send(words["checkUrl"] ?? "", json ?? JSON.stringify(planOf(desk.draft)), {}, warnings);
}

/**
 * @param {string} ending
 * @param {string} type
 * @param {string} content
 */
function download(ending, type, content) {
  const href = URL.createObjectURL(new Blob([content], { type }));
  html("a", { href, download: `${desk.draft.name || "plan"}.${ending}` }).click();
  URL.revokeObjectURL(href);
}

/** @param {string} tool */
function choose(tool) {
  hand.tool = tool;
  for (const button of editor.querySelectorAll("[data-tool]")) button.setAttribute("aria-pressed", String(button.getAttribute("data-tool") === tool));
}

function showSteps() {
  for (const [action, can] of /** @type {const} */ ([["undo", desk.canUndo], ["redo", desk.canRedo]])) {
    setDisabled(/** @type {HTMLButtonElement} */ (editor.querySelector(`[data-do=${action}]`)), !can);
  }
}
