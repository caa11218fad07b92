// A plugin is killed under the eyes of the reader: it comes back by itself, and the others stay where they were.

import { html, one } from "/assets/dom.js";
import { Problem, requestJson } from "/assets/fetch.js";
import { counted, span } from "/assets/format.js";
import { follow, RUNNING } from "/assets/overview.js";
import { offer } from "./demo-button.js";

const PLUGIN = "liveboard";
const URL_PATH = "/api/liveboard/faults/crash";
const PATIENCE_MS = 60_000;

/** @typedef {import("/assets/overview.js").PluginState} PluginState */

/**
 * @param {HTMLElement} section
 * @param {(words: string) => void} say
 */
export default async function crash(section, say) {
  const button = one("button", HTMLButtonElement, section);
  const { data: allowed } = await requestJson("/api/liveboard/faults");
  if (!allowed.may_crash_service) return explainRefusal(button, allowed.may_crash_board);
  offer(button, say, async () => {
    const before = await plugins();
    const began_ms = performance.now();
    await requestJson(URL_PATH, { method: "POST", body: {} });
    say("Killed. Waiting for the supervisor …");
    const after = await restarted(restartsOf(before, PLUGIN));
    const others = after.filter(({ name, enabled }) => enabled && name !== PLUGIN);
    const hit = others.filter(({ name, restarts }) => (restarts ?? 0) !== restartsOf(before, name));
    say(
      `${PLUGIN} was back after ${span(performance.now() - began_ms)}. ` +
        (hit.length === 0 ? `None of the ${counted(others.length, "other plugin")} was restarted.` : `Restarted with it: ${hit.map(({ name }) => name).join(", ")}.`),
    );
  });
}

/**
 * Puts the reason in the button's place.
 * @param {HTMLButtonElement} button
 * @param {boolean} mayCrashBoard
 */
function explainRefusal(button, mayCrashBoard) {
  if (!mayCrashBoard) return button.replaceWith("This host’s configuration does not allow the crash.");
  button.replaceWith(
    "Only an administrator may do this, because it disconnects every team’s board. You can crash one board instead: ",
    html("a", { href: "/liveboard" }, "open the demo board"),
    ", then press Proof and Kill the server.",
  );
}

/** @returns {Promise<PluginState[]>} */
async function plugins() {
  return (await requestJson("/-/plugins.json")).data.host.plugins;
}

/**
 * @param {PluginState[]} all
 * @param {string} plugin
 */
function restartsOf(all, plugin) {
  return all.find(({ name }) => name === plugin)?.restarts ?? 0;
}

/**
 * Waits until the plugin is up with more restarts than it had.
 * @param {number} restarts
 * @returns {Promise<PluginState[]>}
 */
function restarted(restarts) {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      unfollow();
      reject(new Problem({ kind: "timeout", detail: `The plugin was not back after ${span(PATIENCE_MS)}.` }));
    }, PATIENCE_MS);
    const unfollow = follow({
      onOverview: ({ host }) => {
        const state = host.plugins.find(({ name }) => name === PLUGIN);
        if (state === undefined || (state.restarts ?? 0) <= restarts || !RUNNING.has(state.state)) return;
        clearTimeout(timer);
        // What follows is told at once to who begins to follow, before there is a way to stop.
        queueMicrotask(() => unfollow());
        resolve(host.plugins);
      },
    });
  });
}
