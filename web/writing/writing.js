// What is alive in an article: the proof in one line, the host's own figures, and the demonstrations.

import "/assets/components/proof-card.js";
import { one, write } from "/assets/dom.js";
import "/assets/host-figures.js";
import { inWords } from "/assets/fetch.js";
import { follow, RUNNING } from "/assets/overview.js";
import { retryImport, wanted } from "/assets/wanted.js";

/**
 * A part of a page, set up once its plugin runs and somebody is about to look.
 * @typedef {(section: HTMLElement, say: (words: string) => void) => Promise<void>} Demo
 */

/** @type {Record<string, Demo>} */
const DEMOS = {
  cache: async (section, say) => (await import("./ask.js")).ask(section, say),
  crash: async (section, say) => (await import("./crash.js")).crash(section, say),
};

/** The script and the route of each figure that has no script of its own. @type {Record<string, [string, string]>} */
const SHARED_SCRIPTS = {
  "frontrow-race": ["frontrow-steps", "/api/frontrow/figures/sale"],
  "frontrow-flush": ["frontrow-steps", "/api/frontrow/figures/sale"],
  "frontrow-lost-answer": ["frontrow-steps", "/api/frontrow/figures/claim"],
  "raft-commit": ["raft-logs", "/api/raft/figures/commit"],
  "raft-partition": ["raft-logs", "/api/raft/figures/partition"],
};

if (document.querySelector("host-score") !== null) void retryImport(() => import("/assets/components/host-score.js"));

/** Those that are wanted and not set up yet. @type {Set<HTMLElement>} */
const waiting = new Set();
/** The state of each plugin, once the host has sent it. @type {Map<string, string> | undefined} */
let states;
for (const section of document.querySelectorAll("[data-demo], [data-figure]")) {
  if (!(section instanceof HTMLElement) || section.querySelector("[data-said]") === null) continue;
  void wanted([section]).then(() => {
    waiting.add(section);
    beginWaiting();
  });
}

follow({
  onOverview: ({ host }) => {
    states = new Map(host.plugins.map(({ name, state }) => [name, state]));
    beginWaiting();
  },
});

function beginWaiting() {
  for (const section of [...waiting]) {
    const plugin = section.dataset.plugin ?? "";
    const state = plugin === "" ? "ready" : states && (states.get(plugin) ?? "gone");
    if (state === undefined) continue;
    if (!RUNNING.has(state)) {
      write(saidIn(section), `${plugin} is ${state}: this can be run once it is ready.`);
      continue;
    }
    waiting.delete(section);
    void begin(section);
  }
}

/** @param {HTMLElement} section */
async function begin(section) {
  const said = saidIn(section);
  write(said, "");
  const demo = section.dataset.figure === undefined ? DEMOS[section.dataset.demo ?? ""] : setUpFigure;
  try {
    await demo?.(section, (words) => write(said, words));
    section.dataset.is = "ready";
  } catch (error) {
    write(said, `The demonstration could not be set up. ${inWords(error)}`);
  }
}

/**
 * Runs the default export of the figure's script, then enables its controls.
 * @param {HTMLElement} root
 */
async function setUpFigure(root) {
  const [name, url] = SHARED_SCRIPTS[root.dataset.figure ?? ""] ?? [root.dataset.figure];
  const [{ Figure }, script] = await Promise.all([
    retryImport(() => import("./figures/figure.js")),
    retryImport(() => import(`./figures/${name}.js`)),
  ]);
  await script.default(new Figure(root), url);
  one("fieldset", HTMLFieldSetElement, root).disabled = false;
}

/** @param {HTMLElement} section */
function saidIn(section) {
  return one("[data-said]", HTMLElement, section);
}
