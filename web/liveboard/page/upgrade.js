// Keeps the scripts of two versions apart.

import { button, html } from "/assets/dom.js";
import { byId } from "./elements.js";

const workers = navigator.serviceWorker;
// A browser may have stored the worker of 0.1.2. If the new worker replaces it under this page, a reload can hang.
if (workers?.controller?.scriptURL.endsWith("/liveboard/page/service-worker.js")) {
  await (await workers.getRegistration())?.unregister();
  await new Promise(() => location.reload());
}

/** A browser does not ask twice for a module that failed to load. */
export function offerReload() {
  const reload = button("Reload", () => location.reload());
  const words = html("p", {}, "Some tools could not be loaded.");
  document.getElementById("reload")?.remove();
  byId("trouble").after(html("div", { id: "reload", class: "board-trouble", role: "alert" }, words, reload));
}

addEventListener("unhandledrejection", ({ reason }) => /module|import/i.test(reason?.message) && offerReload());
