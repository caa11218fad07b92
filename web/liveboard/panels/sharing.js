// The Share dialog: a board's links and expiry. Its owner also renews links, keeps the board and deletes it here.

import { button, html } from "/assets/dom.js";
import { explain, Problem, signIn } from "/assets/fetch.js";
import { isStorageBlocked } from "/assets/storage.js";
import { rememberBoard } from "../client/my_boards.js";
import { askBoard, keyIn, randomKey, recallBoard, toShare } from "../page/address.js";
import { byId, fieldById, showSheet } from "../page/elements.js";
import { adoptLinks, recordVisit } from "../page/visit.js";
import { confirmed } from "/assets/confirm.js";
import { dayOf } from "./my_boards.js";
import { offerPassword } from "./owner_password.js";
import { hideQrCode, showQrCode } from "./qr_code.js";
import { afterRevoking, askToRevoke } from "./revoking.js";

/** @typedef {import("../client/board.js").Board} Board */
/** @typedef {"edit" | "view" | "owner"} Link */

const LABELS = { edit: "Edit link", view: "View link", owner: "Owner link" };
const HISTORY_STAYS = "Editors can still find earlier texts and deleted comments of the objects that are on the board.";

/** @param {Board} board */
export async function openSharing(board) {
  byId("sharing-note").textContent = isStorageBlocked
    ? "This browser blocks site data and forgets these links, so keep a copy. Pass on one of them, not the address bar."
    : "";
  hideQrCode();
  showSheet("sharing");
  await refresh(board);
}

/** @param {Board} board */
async function refresh(board) {
  let failure = "";
  const about = await recordVisit(board).catch((error) => {
    failure = `${explain(error).headline}. These are the links that this page knows, so some may be missing.`;
    return null;
  });
  if (signIn.isOut) return hideLinks();
  const isOwner = about?.role === "owner";
  byId("sharing-words").textContent = failure || accessOf(about);
  showLinks(board, about);
  byId("sharing-expiry").textContent = about ? expiryOf(about) : "";
  byId("owning").hidden = !isOwner;
  if (!isOwner) return;
  byId("owning-words").textContent =
    about.owned_by === "edit"
      ? "Everybody with the edit link owns this board. Renew the edit link to become its only owner."
      : "Open the owner link on your other devices. Whoever has it can delete the board.";
  byId("owning-link").replaceChildren(about.owned_by === "edit" ? "" : ownedRow(board, about, "owner"));
  offerPassword(board, about, (step) => act(board, step));
  byId("keep-board-choice").hidden = !about.boards_expire;
  const kept = fieldById("keep-board");
  kept.checked = about.kept;
  kept.onchange = () => act(board, () => askBoard(board, "/kept", { method: kept.checked ? "PUT" : "DELETE" }));
  byId("delete-history").onclick = async () => {
    const words =
      "This makes space. The board stays as it is, but Undo and History can no longer bring back deleted objects and images. " +
      HISTORY_STAYS;
    if (!(await confirmed("Delete this board’s history?", words, "Delete history"))) return;
    await act(board, async () => {
      await askBoard(board, "/history", { method: "DELETE" });
      byId("sharing-note").textContent = `The history of deleted objects is deleted. ${HISTORY_STAYS}`;
    });
  };
  byId("delete-board").onclick = async () => {
    const words = `This deletes “${about.title}” with its history and images, for everybody. You cannot undo it.`;
    // The server's goodbye then tells this page, as it tells the others.
    if (await confirmed("Delete this board?", words, "Delete for everybody"))
      await askBoard(board, "", { method: "DELETE" }).catch(complain);
  };
}

/** After the end of a sign-in, somebody else may sit at this page. */
function hideLinks() {
  byId("sharing-words").textContent = "Your sign-in has ended. Sign in again to see the links.";
  for (const id of ["sharing-links", "sharing-expiry", "owning-link"]) byId(id).replaceChildren();
  byId("owning").hidden = true;
  hideQrCode();
}

/** @param {any} about */
function accessOf(about) {
  if (about.shared) return "This board is public. Visitors of Liveboard’s page draw on it together.";
  if (about.listed) return "This board is public. Anybody can find and edit it.";
  if (about.has_password && about.access === "open")
    return "This board has a password, so it is in no list. Anybody who knows its address and the password can edit it.";
  if (about.has_password) return "Only people with a link and the password can open this board.";
  return about.access === "open"
    ? "This board is in no list. Anybody who knows its address can edit it."
    : "Only people with a link can open this board.";
}

/** @param {any} about */
function expiryOf({ expires_at, boards_expire, owned_by, demo }) {
  if (demo)
    return "This is a demo board, and the host empties it after a while. Use New board for work that you want to keep.";
  if (!expires_at) return "This board does not expire.";
  const day = dayOf(expires_at * 1000);
  if (!boards_expire)
    return `This board is empty, and expires on ${day} if nobody opens it. Once somebody draws on it, it does not expire.`;
  const words = `This board expires on ${day}, unless somebody opens it before then.`;
  return owned_by ? words : `${words} It has no owner, so nobody can keep or delete it.`;
}

/**
 * A link is offered only if the server has said what its key grants. The key that opened this page may be the owner's.
 * @param {Board} board @param {any} about @returns {{edit?: string | undefined, view?: string | undefined}}
 */
function linksToShare({ room, role, person }, about) {
  const address = `/liveboard/${room}`;
  const isViewer = about ? about.role === "view" : role === 0;
  if (isViewer) return { view: `${address}#key=${person.key}` };
  if (about) return { edit: about.edit_url, view: about.view_url };
  const known = recallBoard(room);
  return { edit: known.edit ?? (person.key ? undefined : address), view: known.view };
}

/** @param {Board} board @param {any} about */
function showLinks(board, about) {
  const links = linksToShare(board, about);
  const rows = /** @type {const} */ (["edit", "view"]).flatMap((link) => {
    // A public board needs no key, so a new edit link would lock nobody out.
    if (about?.role === "owner" && (link === "view" || about.access === "link")) return ownedRow(board, about, link);
    return links[link] ? linkRow(LABELS[link], location.origin + toShare(links[link])) : [];
  });
  const isEmbeddable = document.querySelector("[data-embeddable]") !== null;
  if (isEmbeddable && !links.view) {
    rows.push(
      html("p", { class: "small soft" }, "The HTML for embedding needs the view link. Open Share again later."),
    );
  } else if (isEmbeddable) {
    const src = `${location.origin}/liveboard/-/embed/${board.room}${new URL(String(links.view), location.href).hash}`;
    const frame = html("iframe", {
      title: board.title,
      width: 960,
      height: 600,
      allow: "fullscreen; clipboard-write",
      src,
    });
    rows.push(linkRow("Embed (view only)", frame.outerHTML));
  }
  byId("sharing-links").replaceChildren(...rows);
  const shared = Object.entries(links).flatMap(([link, path]) =>
    path ? { name: `${link} link`, address: location.origin + toShare(path) } : [],
  );
  void showQrCode(board, shared);
}

/** A link that its owner can renew. @param {Board} board @param {any} about @param {Link} link */
function ownedRow(board, about, link) {
  const id = `renew-${link}`;
  const revoke = async () => {
    const links = await askToRevoke(about, link);
    if (!links.length) return;
    await act(board, async () => {
      const renewed = await renew(board, about, link);
      const revoked = links.filter((each) => renewed[`${each}_url`] !== about[`${each}_url`]);
      byId("sharing-note").textContent = afterRevoking(about, revoked);
    });
    document.getElementById(id)?.focus();
  };
  // A query gets into the logs of proxies, so the owner key stays in the fragment.
  return linkRow(
    LABELS[link],
    location.origin + (link === "owner" ? about.owner_url : toShare(about[`${link}_url`])),
    button("Revoke and renew", revoke, { class: "text-button", id, "aria-describedby": `label-${link}-link` }),
  );
}

/**
 * Renews a link and the weaker ones, and returns the host's answer with the new links.
 * @param {Board} board @param {any} about @param {Link} link
 */
async function renew(board, about, link) {
  const isOwnKey = link === "owner" || link === about.owned_by;
  /** @type {Record<string, string>} */
  const headers = {};
  if (isOwnKey) {
    // The page chooses its next key, and tries that when the old one is refused. So the answer may get lost.
    const next = keyIn(recallBoard(board.room).next ?? "") || randomKey();
    headers["x-liveboard-next-key"] = next;
    rememberBoard(board.room, { next: `/liveboard/${board.room}#key=${next}` });
    board.link.pause();
  }
  let renewed;
  try {
    renewed = (await askBoard(board, `/links/${link}`, { method: "POST", headers })).data;
    adoptLinks(board.room, renewed);
    board.person.key = keyIn(renewed.owner_url);
  } catch (error) {
    if (isOwnKey) refreshWhenLive(board);
    throw error;
  } finally {
    if (isOwnKey) board.link.connect();
  }
  return renewed;
}

/** @param {Board} board */
function refreshWhenLive(board) {
  board.addEventListener("state", function onState() {
    if (board.link.state !== "live") return;
    board.removeEventListener("state", onState);
    void refresh(board);
  });
}

/** Runs one of the owner's steps, then shows the board as it is. @param {Board} board @param {() => Promise<unknown>} step */
async function act(board, step) {
  byId("sharing-note").textContent = "";
  await step().catch(complain);
  await refresh(board);
}

/** @param {unknown} error */
function complain(error) {
  const { headline, detail } = explain(error);
  byId("sharing-note").textContent =
    error instanceof Problem && error.kind === "http" ? detail : `${headline}. Try again.`;
}

/** @param {string} label @param {string} text to copy @param {HTMLElement} [action] beside the label */
function linkRow(label, text, action) {
  const name = label.toLowerCase().replaceAll(" ", "-");
  const field = html("input", { type: "text", readonly: true, id: `link-${name}`, value: text });
  const copy = button("Copy", async () => {
    field.select();
    // Without a secure context there is no clipboard to write to: the link is selected, to be copied by hand.
    await navigator.clipboard?.writeText(field.value).then(
      () => copy.replaceChildren("Copied"),
      () => {},
    );
  });
  const head = html(
    "div",
    { class: "link-head" },
    html("label", { for: field.id, id: `label-${name}` }, label),
    action ?? "",
  );
  return html("div", { class: "link-row" }, head, field, copy);
}
