// Refreshes the administrator's groups and MCP servers.

import { one } from "/assets/dom.js";
import { reach } from "/assets/fetch.js";

const REFRESH_MS = 5000;
const section = one("#groups", HTMLElement);

async function refresh() {
  const text = await reach(location.href, { headers: { accept: "text/html" } })
    .then((response) => response.text())
    .catch(() => ""); // The page's stream reports a lost host.
  const fresh = new DOMParser().parseFromString(text, "text/html").getElementById("groups");
  if (fresh === null || fresh.isEqualNode(section)) return;
  const isAwaited = section.hidden && location.hash === "#groups";
  section.hidden = fresh.hidden;
  section.replaceChildren(...fresh.childNodes);
  if (isAwaited) section.scrollIntoView();
}

setInterval(() => {
  const { top, bottom } = section.getBoundingClientRect();
  if (!document.hidden && bottom > 0 && top < innerHeight) void refresh();
}, REFRESH_MS);
