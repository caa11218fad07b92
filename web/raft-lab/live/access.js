// What this caller may do to the shared lab. The page offers only that, and one line says why.

import { askForToken } from "/assets/admin-token.js";
import { one, write } from "/assets/dom.js";
import { requestJson } from "/assets/fetch.js";
import { API } from "../lab.js";

/** Until the host has answered, the caller may do nothing. */
let granted = { may_break: false, is_admin: false, has_token: true, actions: /** @type {string[]} */ ([]) };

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
    part.toggleAttribute("hidden", needs === null ? may(part.getAttribute("data-lacks") ?? "") : !may(needs));
  }
  write(one("#access", HTMLElement), accessWords());
  one("#sign-in", HTMLButtonElement).hidden = granted.is_admin || !granted.has_token;
}

/**
 * Asks for the admin token until it is right or the user gives up.
 * @throws {import("/assets/fetch.js").Problem}
 */
export async function signIn() {
  while (!granted.is_admin && (await askForToken())) await loadAccess();
}

function accessWords() {
  if (granted.is_admin) return "All visitors share this cluster and see what you do.";
  if (granted.may_break) return "This cluster is shared. Your faults heal by themselves.";
  return "Only an administrator may break this shared cluster.";
}
