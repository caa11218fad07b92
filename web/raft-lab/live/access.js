// What this caller may do to the shared lab. The page offers only that, and one line says why.

import { askForToken } from "/assets/admin-token.js";
import { TabSet } from "/assets/components/tab-set.js";
import { one } from "/assets/dom.js";
import { requestJson } from "/assets/fetch.js";
import { API } from "../lab.js";

/** Until the host has answered, the caller may do nothing. */
let granted = { may_break: false, is_admin: false, actions: /** @type {string[]} */ ([]) };

/**
 * Whether the caller may post all of these actions. "admin" stands for what only an administrator may do.
 * @param {...string} actions
 */
export function may(...actions) {
  return granted.is_admin || actions.every((action) => granted.actions.includes(action));
}

/**
 * Asks the host, then shows the parts whose `data-needs` the caller may post, and those whose `data-lacks` they may not.
 * @throws {import("/assets/fetch.js").Problem}
 */
export async function loadAccess() {
  granted = { ...granted, ...(await requestJson(`${API}/permissions`)).data };
  for (const part of document.querySelectorAll("[data-needs], [data-lacks]")) {
    const needs = part.getAttribute("data-needs");
    const attribute = part.matches("[data-tab]") ? "data-withheld" : "hidden";
    part.toggleAttribute(attribute, needs === null ? may(part.getAttribute("data-lacks") ?? "") : !may(needs));
  }
  for (const tabs of document.querySelectorAll("tab-set")) if (tabs instanceof TabSet) tabs.refresh();
  one("#sign-in", HTMLButtonElement).hidden = granted.is_admin;
}

/**
 * Asks for the admin token until it is right or the user gives up.
 * @throws {import("/assets/fetch.js").Problem}
 */
export async function signIn() {
  if (await askForToken()) await loadAccess();
}
