// The expert panels stand behind one link. An address whose fragment names a part of them opens them.

import { TabSet } from "/assets/components/tab-set.js";
import { one } from "/assets/dom.js";

export const expert = one("#expert", HTMLDetailsElement);

/** Shows the part that the address names, now and whenever the fragment changes. */
export function followFragment() {
  addEventListener("hashchange", reveal);
  reveal();
}

function reveal() {
  const part = location.hash === "" ? null : document.getElementById(location.hash.slice(1));
  if (part === null) return;
  if (part.closest("#expert, [data-expert]") !== null) expert.open = true;
  const tabs = part.closest("tab-set");
  const name = part.closest("[data-tab]")?.getAttribute("data-tab") ?? part.id.replace(/^tab-/, "");
  if (tabs instanceof TabSet) tabs.show(name);
  part.scrollIntoView();
}
