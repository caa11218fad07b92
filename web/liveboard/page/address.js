// Reads the room, key and seed from the address, and knows how this browser enters a board.

import { requestJson } from "../../assets/fetch.js";
import { recall, remember, signedIn } from "../../assets/person.js";
import { session } from "../../assets/storage.js";
import { toHex } from "../core/bytes.js";
import { sha256 } from "../core/sha256.js";

export { recall, remember, signedIn };

/** The name of this browser's own demo board. Without storage, the tab's history holds it over a reload. */
export function landingRoom() {
  const room = recall("liveboard-landing") || history.state?.room || `landing-${randomKey()}`;
  remember("liveboard-landing", room);
  history.replaceState({ room }, "");
  return room;
}

/** A demo board expires soon, so `?demo=0` must not ask for one. @param {string} search */
export function asksForDemo(search) {
  const value = new URLSearchParams(search).get("demo");
  return value !== null && /^(|1|true|yes|on)$/i.test(value);
}

/** @param {{pathname: string, hash: string, search: string, origin: string}} location */
export function placeOf({ pathname, hash, search, origin }, defaultRoom = () => "lobby") {
  const room = pathname.split("/liveboard/")[1]?.split("/").at(-1) || defaultRoom();
  const key = keyIn(search + hash);
  const seed = Number.parseInt(new URLSearchParams(search).get("seed") ?? "", 10);
  const demo = asksForDemo(search) ? "?demo" : "";
  return { room, key, seed: Number.isFinite(seed) ? seed : null, socket: `${origin.replace(/^http/, "ws")}/api/liveboard/rooms/${room}/socket${demo}` };
}

/** @param {string} link @returns {string} its key, or "" */
export const keyIn = (link) => new URLSearchParams(link.split(/[?#]/).reverse().join("&")).get("key") ?? "";

/** A link to pass on. A proxy's sign-in keeps the query but loses the fragment, while the host's own keeps both. @param {string} link */
export const toShare = (link) => (signedIn && !document.querySelector("[data-keeps-fragment]") ? link.replace("#key=", "?key=") : link);

export const randomKey = () => toHex(crypto.getRandomValues(new Uint8Array(16)));

/**
 * What this browser remembers of a board: its links, and when it was opened last. `next` is the owner link that it has
 * asked for without getting an answer.
 * @param {string} room @returns {{owner?: string, next?: string, edit?: string, view?: string, title?: string, openedAt?: number, isPublic?: boolean}}
 */
export function recallBoard(room) {
  try {
    return Object(JSON.parse(recall(`liveboard-links-${room}`)));
  } catch {
    return {};
  }
}

/**
 * How this browser enters a board. The owner's address bar shows the edit link, so the owner key comes from storage.
 * `token` is the same on every visit, which makes all of them one author.
 * @param {{room: string, key: string}} place
 */
export function credentialsOf({ room, key }) {
  const { owner, edit = "" } = recallBoard(room);
  const secret = recall("liveboard-author") || randomKey();
  remember("liveboard-author", secret);
  return {
    key: owner && (!key || key === keyIn(edit)) ? keyIn(owner) : key,
    password: recall(`liveboard-password-${room}`, session),
    token: toHex(sha256(new TextEncoder().encode(`${secret} ${room}`))).slice(0, 32),
  };
}

/** The headers that a room's API asks for. @param {{key: string, password: string}} person @returns {Record<string, string>} */
export function headersOf({ key, password }) {
  // A header holds only Latin-1, and loses outer spaces.
  const sent = `UTF-8''${encodeURIComponent(password)}`;
  return { ...(key && { "x-liveboard-key": key }), ...(password && { "x-liveboard-password": sent }) };
}

/**
 * Sends a request about a board, with this person's key and password.
 * @param {{room: string, person: Parameters<typeof headersOf>[0]}} board
 * @param {import("../../assets/fetch.js").RequestOptions} [options]
 */
export const askBoard = ({ room, person }, path = "", options = {}) =>
  requestJson(`/api/liveboard/rooms/${room}${path}`, { ...options, headers: { ...headersOf(person), ...options.headers } });
