// The page /raft-lab: one stream from the lab, or one recording, feeds the ring, the timeline, the panels and the lists.

import { EventLog } from "/assets/components/event-log.js";
import { LiveNumber } from "/assets/components/live-number.js";
import { ProblemNote } from "/assets/components/problem-note.js";
import { one, write } from "/assets/dom.js";
import { Checks } from "./checks/checks.js";
import { followFragment } from "./panels/expert.js";
import { Frames } from "./frames.js";
import { Logs } from "./checks/logs.js";
import { situation } from "./ring/situation.js";
import { TimelineData } from "./timeline/timeline-data.js";
import { Lab } from "./live/live.js";
import { Model } from "./model.js";
import { record, showRunLink } from "./replay/runs.js";
import { Rewind } from "./ring/rewind.js";
import { RaftRing } from "./ring/ring.js";
import { Routine } from "./ring/routine.js";
import { RaftTimeline } from "./timeline/timeline.js";
import { sentence } from "./words.js";

const KEPT_MS = 90_000;
/** The live ring moves in every second frame of a 60 Hz screen. Replays use every frame. */
const LIVE_FRAME_MS = 20;
/** The few messages of a calm cluster move in every third frame. */
const CALM_FRAME_MS = 36;
/** The logs and figures of a calm cluster are at most this old. */
const CALM_SHOW_MS = 500;
/** The live timeline moves about a pixel in this time. */
const TIMELINE_EVERY_MS = 120;

const model = new Model();
const stage = one(".stage", HTMLElement);
const ring = one("raft-ring", RaftRing);
const timeline = one("raft-timeline", RaftTimeline);
const problems = one("main problem-note", ProblemNote);
const showProblem = problems.report.bind(problems);
const log = one("event-log", EventLog);
const logs = new Logs();
const checks = new Checks();
const routine = new Routine();
const frames = new Frames(frame);
let timelineData = new TimelineData(KEPT_MS);
let isDirty = false;
let shown_ms = 0;
let isNewRound = false;
let timelineDrawn_ms = 0;

const rewind = new Rewind((messages, isJump) => {
  if (isJump) ring.clear();
  ring.fly(messages, performance.now());
  changed();
});
const recording = new URLSearchParams(location.search).get("recording");
const lab = recording === null ? new Lab(model, rewind, { onDelta: heard, onState: began, onLink: linked, showProblem }) : null;
if (recording !== null) void replay(recording);
followFragment();
addEventListener("resize", changed);
one("#show-progress", HTMLInputElement).addEventListener("change", changed);
// The timeline gets its size when the expert panels open.
new ResizeObserver(changed).observe(timeline);

problems.watchPlugin("raft", "The lab", (isBack) => {
  if (isBack) lab?.retryNow();
  enable();
});

/** @param {any} state */
function began(state) {
  rewind.begin(state);
  const { events, isAnother } = model.begin(state, performance.now());
  if (isAnother) {
    timelineData.clear();
    ring.clear();
    log.add({ text: "The host was restarted: this is a fresh cluster, and the earlier state is gone." });
  }
  if (timelineData.bands.length === 0) timelineData.begin(events);
  tell(events);
  if (isAnother) one("#restarted", HTMLElement).hidden = false;
  // A slow device rests between frames, and would show its buttons beside an empty ring meanwhile.
  logs.show(model);
  ring.show(model);
  changed();
}

/** @param {any} delta */
function heard(delta) {
  const now_ms = performance.now();
  rewind.hear(delta);
  tell(model.change(delta, now_ms));
  const messages = routine.choose(delta, model);
  if (rewind.model === null) ring.fly(messages, now_ms);
  isNewRound ||= messages.length > 0;
  isDirty ||= !routine.isCalm || now_ms - shown_ms >= CALM_SHOW_MS;
  if (isDirty || isNewRound) frames.request(LIVE_FRAME_MS);
}

/** @param {import("./model.js").RaftEvent[]} events oldest first */
function tell(events) {
  for (const { t, text, action } of events) log.add({ text: sentence(text), detail: action ?? "", at: model.dateOf(t) });
  lab?.hear(events);
  timelineData.hear(events);
  timelineData.note(model);
}

/**
 * @param {string} text
 * @param {string | null} action of the specification
 */
function narrate(text, action) {
  write(one("#narration", HTMLElement), sentence(text));
  write(one("#spec-action", HTMLElement), action === null ? "" : `raft.tla: ${action}`);
}

/** @param {string} id of a recording, which is shown instead of the lab */
async function replay(id) {
  const phase = one("#phase", HTMLElement);
  const query = new URLSearchParams(location.search);
  phase.textContent = "Loading the recording …";
  write(one("#caption", HTMLElement), "");
  try {
    const { Replay } = await import("./replay/replay.js");
    const { offerBranch } = await import("./replay/branch.js");
    const player = new Replay({
      model,
      onFrame: (messages) => {
        ring.fly(messages, performance.now());
        narrate(player.latest?.text ?? "", player.latest?.action ?? null);
        changed();
      },
      onJump: () => ring.clear(),
      showProblem,
    });
    const begin = () => {
      timelineData = player.timelineData;
      timeline.fixed = player.span;
      phase.textContent = "A recording.";
      changed();
    };
    await player.load(id).catch(async (error) => {
      // Recordings expire, but the host can record a lesson again.
      const lesson = query.get("lesson");
      if (error.status !== 404 || lesson === null) throw error;
      await player.load((await record({ lesson })).id);
    });
    offerBranch(player, model.ids, begin);
    showRunLink(query.get("run"));
    const step = Number.parseInt(query.get("step") ?? "", 10);
    if (step >= 0) await player.goTo(step).catch(showProblem);
    begin();
    if (query.has("play")) {
      one("#replay-speed", HTMLSelectElement).value = query.get("play") === "1" ? "1" : "0.25";
      one("#replay-play", HTMLButtonElement).click();
    }
  } catch (error) {
    phase.textContent = "The recording did not load.";
    for (const part of document.querySelectorAll(".lead, raft-ring, .stage-more, figcaption, #logs-section, .hands, #below")) part.toggleAttribute("hidden", true);
    showProblem(error);
  }
}

/** Shows the model anew in the next frame. */
function changed() {
  isDirty = true;
  frames.request();
}

/** @param {number} now_ms */
function frame(now_ms) {
  if (model.document === null) return;
  if (isDirty) show();
  if (lab === null || now_ms - timelineDrawn_ms > TIMELINE_EVERY_MS) {
    timelineDrawn_ms = now_ms;
    timeline.show(timelineData, lab === null ? model.document.t : model.labTime_ms(now_ms), model.ids);
  }
  // Heartbeats keep the election timers of a calm cluster nearly full, so they are drawn once per round.
  if (isCalm() && !isNewRound) ring.moveMessages(now_ms);
  else ring.step(rewind.model ?? model, now_ms);
  isNewRound = false;
  if (ring.hasMessages) frames.request(isCalm() ? CALM_FRAME_MS : LIVE_FRAME_MS);
}

function isCalm() {
  return routine.isCalm && rewind.model === null;
}

function show() {
  isDirty = false;
  shown_ms = performance.now();
  const { cluster, t } = model.document;
  // The logs read a style, which is free before anything is written.
  logs.show(rewind.model ?? model);
  ring.show(rewind.model ?? model);
  rewind.drawn();
  checks.show(model.document.checks);
  const isCurrent = lab === null || rewind.model !== null || stage.dataset.link === "live";
  write(one("#caption", HTMLElement), `${isCurrent ? "" : "Last seen: "}${situation(rewind.model ?? model)}`);
  const { latest } = (rewind.model ?? model).document;
  if (lab !== null && latest !== undefined) narrate(latest.text, latest.action ?? null);
  lab?.show();
  const measured_at = recording === null ? model.dateOf(t).getTime() / 1000 : null;
  const figures = /** @type {[string, number | string | null][]} */ ([
    ["leader", model.leader === 0 ? "nobody" : `n${model.leader}`],
    ["term", cluster.term],
    ["commit", cluster.commit],
    ["failover", cluster.failover_ms],
    ["elections", cluster.elections],
    ["acknowledged", cluster.acknowledged],
    ["lost", cluster.lost],
  ]);
  for (const [id, value] of figures) one(`#f-${id}`, LiveNumber).update({ value, measured_at });
}

/** @param {string} name of the connection's state */
function linked(name) {
  if (stage.dataset.link !== name && name !== "live" && name !== "stale") ring.clear();
  if (stage.dataset.link !== name) changed();
  stage.dataset.link = name;
  enable();
}

function enable() {
  lab?.enable(problems.isPluginUp && ["live", "stale"].includes(stage.dataset.link ?? ""));
}

lab?.connect(ring);
