// Says what an import has lost, and folds away the differences of style.

import { html } from "/assets/dom.js";
import { byId, popup } from "./elements.js";

/** These leave a drawing's meaning as it is. All else counts as a loss. */
const STYLE =
  /^(the hand-drawn look|hatching|fonts|round corners|filled arrowheads|inner groups|pen pressure|text formatting|moved |labels as free|the background|invisible|ends and corners|tooltips|names of library|colours of frames|authors of notes)/;
/** Whole objects are missing. */
const MISSING = /^(images$|images (of|that)|elements|damaged|invalid|shapes|embedded|references|<)/;

/** @typedef {{what: string, count: number}} Loss */

/** @param {Loss[]} losses */
const listed = (losses) => losses.map(({ what, count }) => `${what} (${count})`).join(", ");

/**
 * Shows a report if anything differs. One with losses stays until it is closed. Returns its first paragraph.
 * @param {EventTarget} editor @param {number} count of objects @param {Loss[]} skipped @param {Iterable<string>} reasons
 * @param {import("./picture_offer.js").PictureOffer} [offer] for a drawing that differs much from its file
 */
export async function reportImport(editor, count, skipped, reasons, offer) {
  const style = skipped.filter(({ what }) => STYLE.test(what));
  const lost = skipped.filter(({ what }) => !STYLE.test(what));
  lost.sort((one, other) => Number(MISSING.test(other.what)) - Number(MISSING.test(one.what)));
  const imported = `Imported ${count === 1 ? "one object" : `${count} objects`}.`;
  const warning = offer ? ["The drawing looks different from the file."] : [];
  const words = [imported, ...warning, ...(lost.length ? [`Not kept: ${listed(lost)}.`] : []), ...reasons].join(" ");
  if (!skipped.length && !offer) return words;
  await popup(Promise.resolve());
  const report = document.getElementById("import-report") ?? newReport(editor);
  const entry = html("div", {}, html("p", { class: lost.length || offer ? "import-lost" : "" }, words));
  if (offer) entry.append(buttonFor(offer, report, entry));
  if (style.length) entry.append(html("details", {}, html("summary", {}, "Differences of style"), listed(style)));
  report.lastElementChild?.before(entry);
  return words;
}

/** @param {import("./picture_offer.js").PictureOffer} offer @param {HTMLElement} report @param {HTMLElement} entry */
function buttonFor(offer, report, entry) {
  const button = html("button", { type: "button", class: "button button-small" }, "Use a picture instead");
  let isBusy = false;
  button.onclick = async () => {
    if (isBusy) return;
    isBusy = true;
    const isReplaced = await offer.accept().finally(() => {
      isBusy = false;
    });
    if (!isReplaced) return;
    entry.remove();
    const close = /** @type {HTMLElement} */ (report.lastElementChild);
    if (report.childElementCount === 1) close.click();
    else close.focus();
  };
  return html("p", {}, button);
}

/** @param {EventTarget} editor */
function newReport(editor) {
  const button = html("button", { type: "button", class: "button button-small" }, "Close");
  const report = html("section", { id: "import-report", "aria-label": "Import" }, button);
  const closing = new AbortController();
  const { signal } = closing;
  signal.onabort = () => report.remove();
  button.onclick = () => {
    closing.abort();
    byId("above").focus({ preventScroll: true });
  };
  byId("above").addEventListener("pointerdown", () => report.querySelector(".import-lost") || closing.abort(), {
    signal,
  });
  // Screen readers get the same words from the status line, which need not show them twice.
  editor.addEventListener(
    "say",
    () => report.toggleAttribute("data-said", report.textContent?.includes(String(byId("say").textContent))),
    { signal },
  );
  byId("say").before(report);
  return report;
}
