// Asks before a step that cannot be undone.

import { byId, showSheet } from "../page/elements.js";

/**
 * @param {string} question @param {string} words what will happen @param {string} verb on the button
 * @param {HTMLElement[]} [more] shown below the words @returns {Promise<boolean>}
 */
export function confirmed(question, words, verb, more = []) {
  byId("confirming-more").replaceChildren(...more);
  byId("confirming-title").textContent = question;
  byId("confirming-words").textContent = words;
  byId("confirming-yes").textContent = verb;
  const sheet = showSheet("confirming");
  sheet.returnValue = "";
  byId("confirming-yes").onclick = () => sheet.close("yes");
  return new Promise((resolve) => {
    sheet.onclose = () => resolve(sheet.returnValue === "yes");
  });
}
