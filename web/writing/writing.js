// What is alive in an article: the proof in one line, the host's own figures, and the demonstrations.

import "/assets/components/proof-card.js";
import { one, write } from "/assets/dom.js";
import "/assets/host-figures.js";
import { inWords } from "/assets/fetch.js";
import { follow, RUNNING } from "/assets/overview.js";
import { retryImport, wanted } from "/assets/wanted.js";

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
  try {
    const script = await retryImport(() => import(section.dataset.scriptUrl ?? ""));
    if (section.dataset.figure === undefined) await script.default(section, (/** @type {string} */ words) => write(said, words));
    else await setUpFigure(section, script.default);
    section.dataset.is = "ready";
  } catch (error) {
    write(said, `The demonstration could not be set up. ${inWords(error)}`);
  }
}

/**
 * Runs the default export of the figure's script, then enables its controls.
 * @param {HTMLElement} root
 * @param {(figure: import("./figures/figure.js").Figure, url?: string) => unknown} setUp
 */
async function setUpFigure(root, setUp) {
  const { Figure } = await retryImport(() => import("./figures/figure.js"));
  await setUp(new Figure(root), root.dataset.url);
  one("fieldset", HTMLFieldSetElement, root).disabled = false;
}

/** @param {HTMLElement} section */
function saidIn(section) {
  return one("[data-said]", HTMLElement, section);
}
