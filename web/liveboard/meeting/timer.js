// A countdown that everybody on the board sees. It follows the server's clock, because visitors' clocks differ.

import { button, html, write } from "/assets/dom.js";
import { reach } from "/assets/fetch.js";
import { TIMER_MS_MAX, timerOf } from "./state.js";
import { numberForm, panel } from "./widgets.js";

const MINUTE_MS = 60_000;
const TICK_MS = 250;
const CLOCK_TIMEOUT_MS = 4000;
/** How long an expired timer stays on screen. */
const EXPIRED_MS = 5 * MINUTE_MS;

/** How far the server's clock is ahead, to about a second; null without an answer. */
async function clockOffset() {
  const response = await reach("/api/liveboard/figures", { cache: "no-store", signal: AbortSignal.timeout(CLOCK_TIMEOUT_MS) }).catch(() => null);
  const time = Date.parse(response?.headers.get("date") ?? "");
  // The header is rounded down to a second.
  return time ? time + 500 - Date.now() : null;
}

/** @param {import("../page/commands.js").App} app @param {HTMLElement} bar */
export async function createTimer(app, bar) {
  const { editor, editor: { board } } = app;
  let offset = (await clockOffset()) ?? 0;
  let wasCounting = false;
  board.link.addEventListener("open", async () => (offset = (await clockOffset()) ?? offset));
  const read = () => timerOf(board.replica.picture, Date.now() + offset);
  const set = (/** @type {number} */ leftMs, isRunning = true) => board.attach([], "timer", isRunning ? { endsAt: Date.now() + offset + leftMs } : { leftMs });
  const left = () => Math.max(read()?.leftMs ?? 0, 0);

  const minutesField = { label: "Minutes", id: "timer-minutes", verb: "Start timer", value: 5, min: 0.01, max: TIMER_MS_MAX / MINUTE_MS };
  const side = panel(app, "Timer", numberForm(minutesField, (minutes) => {
    set(Math.round(minutes * MINUTE_MS));
    side.close();
  }));
  const clock = html("b", { role: "timer" });
  const pause = button("Pause", () => set(left(), !read()?.isRunning));
  const controls = html("span", {}, pause, button("+1 min", () => set(left() + MINUTE_MS, read()?.isRunning), { "data-repeats": true }), button("Stop", () => set(0, false)));
  const element = html("div", { id: "timer", hidden: true }, clock, controls);
  bar.append(element);

  function update() {
    const timer = read();
    const seconds = Math.ceil(left() / 1000);
    if (timer && wasCounting && !seconds) editor.say("Time is up.");
    wasCounting = seconds > 0;
    element.hidden = !timer || timer.leftMs < -EXPIRED_MS;
    controls.hidden = !editor.canEdit;
    pause.hidden = !seconds;
    write(pause, timer?.isRunning ? "Pause" : "Resume");
    write(clock, seconds ? `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}` : "Time is up");
  }

  setInterval(() => element.hidden || update(), TICK_MS);
  return { open: side.open, update };
}
