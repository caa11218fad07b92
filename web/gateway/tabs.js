// The host cannot see the admin token when a browser loads a page, so it renders a visitor's tabs.

import { adminHeaders } from "/assets/admin-token.js";

export function revealTabs() {
  if (!("authorization" in adminHeaders())) return;
  for (const tab of document.querySelectorAll(".pages [hidden]")) tab.removeAttribute("hidden");
}
