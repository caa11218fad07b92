// Uploads and downloads images, and checks each against its hash.

import { problemFrom, reach } from "../../assets/fetch.js";

import { toHex } from "../core/bytes.js";
import { sha256 } from "../core/sha256.js";

const TIMEOUT_MS = 30_000;

/** What the host says of an image it keeps. @typedef {{sha256: string, bytes: number, type: string, url: string}} KeptImage */

export class Images {
  #url;
  #headers;

  /** @param {string} room @param {Record<string, string>} headers of the room's key and password, if it has them */
  constructor(room, headers) {
    this.#url = `/api/liveboard/rooms/${room}/images`;
    this.#headers = headers;
  }

  /**
   * Keeps an image beside the board; then an operation may name it.
   * @param {Blob} file with its type
   * @returns {Promise<KeptImage>}
   * @throws {Problem} 413: too large, or too many in this room; 415: none of png, jpeg, webp and gif
   */
  async put(file) {
    const response = await this.#fetch(this.#url, { method: "POST", body: file, headers: { "content-type": file.type } });
    return response.json();
  }

  /** An image's file; null when it is not there, or is not what its hash says. @param {string} hash @returns {Promise<Uint8Array<ArrayBuffer> | null>} */
  async file(hash) {
    try {
      const response = await this.#fetch(`${this.#url}/${hash}`, { headers: {} });
      const bytes = new Uint8Array(await response.arrayBuffer());
      return toHex(sha256(bytes)) === hash ? bytes : null;
    } catch {
      return null;
    }
  }

  /** @param {string} url @param {{method?: string, body?: Blob, headers: Record<string, string>}} options */
  async #fetch(url, { headers, ...options }) {
    const response = await reach(url, { ...options, headers: { ...this.#headers, ...headers }, signal: AbortSignal.timeout(TIMEOUT_MS) });
    if (!response.ok) throw problemFrom(response, await response.text());
    return response;
  }
}
