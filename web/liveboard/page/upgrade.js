// Offers a reload when a script does not load, as after an upgrade of the host.

import { button, html } from "/assets/dom.js";
import { byId } from "./elements.js";

/** A browser does not ask twice for a module that failed to load. */
export function offerReload() {
  const reload = button("Reload", () => location.reload());
  const words = html("p", {}, "Some tools could not be loaded.");
  document.getElementById("reload")?.remove();
  byId("trouble").after(html("div", { id: "reload", class: "board-trouble", role: "alert" }, words, reload));
}

addEventListener("unhandledrejection", ({ reason }) => /module|import/i.test(reason?.message) && offerReload());
