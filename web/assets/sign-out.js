// What a sign-out does in the browser: it looks for unsent work, ends the person's tabs, and removes their data.
// Each plugin's `sign_out_script` says what that means for the plugin's own data.

import { confirmed } from "./confirm.js";
import { reach } from "./fetch.js";
import { keepInTabOnly, LAST_PERSON, prefixOf, signedIn } from "./person.js";
import { local, namesIn } from "./storage.js";

/** How long the other tabs get to answer, or to stop writing. */
const TABS_MS = 300;
const ANSWER_MS = 3000;
const SCRIPTS_MS = 15_000;

/**
 * @typedef {object} Script
 * @property {string[]} [KEPT] the beginnings of the names of the person's items that stay
 * @property {string[]} [CACHES] the caches that hold pages
 * @property {(id: string) => boolean | Promise<boolean>} [hasUnsentWork]
 * @property {(id: string) => void | Promise<void>} [clear]
 */

/**
 * Asks first if work is unsent, then ends a plugin's own session.
 * @param {HTMLFormElement} form of Sign out
 * @param {BroadcastChannel} tabs
 * @returns {Promise<boolean>} whether the form may go
 */
export async function prepareSignOut(form, tabs) {
  const isUnsent = await hasUnsentWork(signedIn?.id ?? "", tabs).catch(() => true);
  const { accountUrl, question = "", cancel } = form.dataset;
  const action = form.querySelector("button")?.textContent ?? "";
  if (isUnsent && !(await confirmed(action, question, action, { cancel }))) return false;
  if (accountUrl) {
    // If this fails, the account's session still counts only for this person.
    const signal = AbortSignal.timeout(ANSWER_MS);
    await reach(accountUrl, { method: "POST", redirect: "manual", signal }).catch(() => {});
  }
  return true;
}

/**
 * Whether this browser has work of the person that the host lacks.
 * @param {string} id
 * @param {BroadcastChannel} tabs this page's own end of the channel, so that only the other tabs answer
 */
async function hasUnsentWork(id, tabs) {
  let isInTab = false;
  /** @param {MessageEvent} message */
  const hear = ({ data }) => {
    isInTab ||= data.type === "unsaved" && data.id === id;
  };
  tabs.addEventListener("message", hear);
  await tellTabs(tabs, { type: "asking", id });
  tabs.removeEventListener("message", hear);
  if (isInTab) return true;
  const scripts = await loadScripts();
  const answers = await Promise.all(scripts.map((script) => script.hasUnsentWork?.(id)));
  return answers.some(Boolean);
}

/**
 * Items from before any sign-in stay. If a plugin fails, the others are cleared before this throws.
 * @param {string} id
 */
export async function clearBrowser(id) {
  const tabs = new BroadcastChannel(LAST_PERSON);
  const [scripts] = await Promise.all([loadScripts(), tellTabs(tabs, { type: "signed-out", id })]);
  tabs.close();
  keepInTabOnly("");
  const own = prefixOf(id);
  const kept = scripts.flatMap((script) => script.KEPT ?? []);
  for (const name of namesIn(local, own)) {
    if (!kept.some((start) => name.startsWith(own + start))) local.removeItem(name);
  }
  if (local.getItem(LAST_PERSON) === id) local.removeItem(LAST_PERSON);
  await dropCaches(scripts);
  const outcomes = await Promise.allSettled(scripts.map(async (script) => script.clear?.(id)));
  for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
}

/** The service workers keep pages that name their person. The next visit with a network keeps them again. */
export async function dropCachedPages() {
  await dropCaches(await loadScripts());
}

/** @param {Script[]} scripts */
async function dropCaches(scripts) {
  const names = scripts.flatMap((script) => script.CACHES ?? []);
  await Promise.allSettled(names.map((name) => globalThis.caches?.delete(name)));
}

/** @returns {Promise<Script[]>} */
async function loadScripts() {
  /** @type {{plugin: string, url: string}[]} */
  let listed;
  try {
    const answer = await fetch("/-/sign-out/scripts", { signal: AbortSignal.timeout(SCRIPTS_MS) });
    listed = (await answer.json()).scripts;
  } catch (error) {
    return [failed("", error)];
  }
  return Promise.all(listed.map(({ plugin, url }) => import(url).catch((error) => failed(plugin, error))));
}

/**
 * Stands for a script that did not load. The plugin's items may hold unsent work, so they stay, and the user is told.
 * @param {string} plugin
 * @param {unknown} error
 * @returns {Script}
 */
function failed(plugin, error) {
  const fail = () => Promise.reject(error);
  return { KEPT: [plugin], hasUnsentWork: fail, clear: fail };
}

/** @param {BroadcastChannel} tabs @param {{type: string, id: string}} message */
async function tellTabs(tabs, message) {
  tabs.postMessage(message);
  await new Promise((resolve) => setTimeout(resolve, TABS_MS));
}
