// Uploads and downloads images, and checks each against its hash.

import { explain, Problem, problemFrom, reach } from "../../assets/fetch.js";

import { toHex } from "../core/bytes.js";
import { sha256 } from "../core/sha256.js";

const TIMEOUT_MS = 30_000;
const PDF_TIMEOUT_MS = 130_000;

/** What the host says of an image it keeps. @typedef {{sha256: string, bytes: number, type: string, url: string}} KeptImage */

/** Why an image or a PDF is not on the board. @param {unknown} error of `put` or `putPdf` */
export function whyNotAdded(error) {
  const isOffline = error instanceof Problem && error.kind === "offline" && error.type !== "host-signed-out";
  if (isOffline) return "Images and PDFs need a connection to the host. Add them again when the board is online.";
  const { headline, detail } = explain(error);
  return `${headline}. ${detail}`.trim();
}

export class Images {
  #room;
  #headers;

  /** @param {string} room @param {Record<string, string>} headers of the room's key and password, if it has them */
  constructor(room, headers) {
    this.#room = room;
    this.#headers = headers;
  }

  /**
   * Keeps an image beside the board; then an operation may name it.
   * @param {Blob} file with its type
   * @returns {Promise<KeptImage>}
   * @throws {Problem} 413: too large, or too many in this room; 415: none of png, jpeg, webp and gif
   */
  async put(file) {
    const response = await this.#fetch(`/api/liveboard/rooms/${this.#room}/images`, { method: "POST", body: file, headers: { "content-type": file.type } });
    return response.json();
  }

  /**
   * Keeps the next pages of a PDF as images. @param {Blob} file @param {number} first counts from 1
   * @returns {Promise<{total: number, pages: (KeptImage & {width: number, height: number, width_pt: number, height_pt: number, not_kept: Record<string, number>})[]}>}
   */
  async putPdf(file, first) {
    const response = await this.#fetch(`/api/liveboard/pdf/${this.#room}?first=${first}`, { method: "POST", body: file, headers: { "content-type": "application/pdf" } }, PDF_TIMEOUT_MS);
    return response.json();
  }

  /** An image's file; null when it is not there, or is not what its hash says. @param {string} hash @returns {Promise<Uint8Array<ArrayBuffer> | null>} */
  async file(hash) {
    try {
      const response = await this.#fetch(`/api/liveboard/rooms/${this.#room}/images/${hash}`, { headers: {} });
      const bytes = new Uint8Array(await response.arrayBuffer());
      return toHex(sha256(bytes)) === hash ? bytes : null;
    } catch {
      return null;
    }
  }

  /** @param {string} url @param {{method?: string, body?: Blob, headers: Record<string, string>}} options */
  async #fetch(url, { headers, ...options }, timeoutMs = TIMEOUT_MS) {
    const response = await reach(url, { ...options, headers: { ...this.#headers, ...headers }, signal: AbortSignal.timeout(timeoutMs) });
    if (!response.ok) throw problemFrom(response, await response.text());
    return response;
  }
}
