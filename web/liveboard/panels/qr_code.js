// The QR code in the Share dialog. It is never that of the owner link, because it is meant for a projector.

import { button, html, svg } from "/assets/dom.js";
import { explain } from "/assets/fetch.js";
import { askBoard } from "../page/address.js";
import { byId, loadStyle } from "../page/elements.js";

/** @typedef {import("../client/board.js").Board} Board */
/** @typedef {{name: string, address: string}} SharedLink */

/** Scanners need so many light modules around a code (ISO/IEC 18004). */
const QUIET_ZONE = 4;
const LOOPBACK = /^(localhost|.+\.localhost|127(\.\d+){3}|\[::1\])$/;

/** The name of the link that the person chose last. It stays chosen when a link is renewed. */
let chosen = "";

/** Shows the code of one of these links, at first of the first. @param {Board} board @param {SharedLink[]} links */
export async function showQrCode(board, links) {
  const link = links.find(({ name }) => name === chosen) ?? links[0];
  if (!link) return hideQrCode();
  const picture = html("div", { class: "qr-picture" });
  const words = html(
    "div",
    { class: "qr-words" },
    html("p", { class: "small" }, `Scan this to open the ${link.name}.`),
  );
  const controls = html("div", { class: "row" }, ...switches(board, links, link));
  words.append(controls);
  if (LOOPBACK.test(location.hostname)) {
    const warning = `Other devices cannot reach ${location.hostname}. Open this board by an address that they can reach.`;
    words.append(html("p", { class: "small soft" }, warning));
  }
  const hadFocus = byId("sharing-qr").contains(document.activeElement);
  await loadStyle(new URL("../styles/qr_code.css", import.meta.url));
  byId("sharing-qr").replaceChildren(picture, words);
  if (hadFocus) controls.querySelector("button")?.focus();
  try {
    const { data } = await askBoard(board, "/qr-code", { method: "POST", body: { link: link.address } });
    picture.append(drawingOf(data.rows, `QR code of the ${link.name}`));
    controls.append(enlarger());
  } catch (error) {
    picture.remove();
    delete byId("sharing").dataset.enlarged;
    words.firstElementChild?.replaceChildren(`There is no QR code. ${explain(error).headline}. Copy the link instead.`);
  }
}

export function hideQrCode() {
  byId("sharing-qr").replaceChildren();
  delete byId("sharing").dataset.enlarged;
}

/** @param {Board} board @param {SharedLink[]} links @param {SharedLink} shown */
function switches(board, links, shown) {
  const others = links.filter((link) => link !== shown);
  return others.map(({ name }) =>
    button(`Use the ${name}`, () => {
      chosen = name;
      return showQrCode(board, links);
    }),
  );
}

/** The large code hides the rest of the dialog, and with it the owner link. */
function enlarger() {
  const sheet = byId("sharing");
  const label = () => (sheet.hasAttribute("data-enlarged") ? "Back to the links" : "Enlarge");
  const toggle = button(label(), () => {
    sheet.toggleAttribute("data-enlarged");
    toggle.textContent = label();
  });
  return toggle;
}

/** @param {string[]} rows of the digits 0 and 1 @param {string} label */
function drawingOf(rows, label) {
  const size = rows.length + 2 * QUIET_ZONE;
  const runs = rows.flatMap((row, y) =>
    [...row.matchAll(/1+/g)].map(
      (run) => `M${run.index + QUIET_ZONE} ${y + QUIET_ZONE}h${run[0].length}v1h-${run[0].length}z`,
    ),
  );
  const paper = svg("rect", { width: size, height: size, fill: "#fff" });
  const modules = svg("path", { d: runs.join(""), fill: "#000", "shape-rendering": "crispEdges" });
  return svg("svg", { viewBox: `0 0 ${size} ${size}`, role: "img", "aria-label": label }, paper, modules);
}
