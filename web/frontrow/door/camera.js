// Reads QR codes with the phone's camera, a few times a second.
// Where the browser has no reader, this page's own one tries first, and the host's more tolerant one second.

import { reach } from "/assets/fetch.js";
import { signOut } from "/assets/person.js";
import { readTicket } from "./qr-decode.js";
import { UnreadCode } from "./unread-code.js";

/** @typedef {(video: HTMLVideoElement) => Promise<import("./qr-decode.js").Reading>} Reader */

const EVERY_MS = 150;
/** A ticket that stays before the camera is read once; after so long without it, it may come again. */
const GONE_MS = 2500;
const HOST_EVERY_MS = 1000;
const SIDE_PX = 640;
const CODES = "/frontrow/door/api/codes";

/**
 * @param {HTMLVideoElement} video
 * @param {(code: string) => void} onCode
 * @param {() => void} onUnread called once when a code stays before the camera unread
 * @returns {Promise<() => void>} ends it
 * @throws {DOMException} when there is no camera, or it may not be used
 */
export async function readCodes(video, onCode, onUnread) {
  const media = await navigator.mediaDevices.getUserMedia({ video: { facingMode: "environment" } });
  video.srcObject = media;
  await video.play();
  const read = (await browserReader()) ?? ownReader();
  let last = { code: "", at: 0 };
  let missedAt = 0;
  let isReading = false;
  const unread = new UnreadCode();
  const timer = setInterval(async () => {
    if (video.videoWidth === 0 || isReading) return;
    isReading = true;
    const reading = await read(video).catch(() => ({ code: "", seesCode: false }));
    isReading = false;
    if (unread.isDue(reading, performance.now())) onUnread();
    const { code } = reading;
    if (code === "") return void (missedAt = performance.now());
    const isNew = code !== last.code || (missedAt > last.at && performance.now() - last.at > GONE_MS);
    last = { code, at: performance.now() };
    if (isNew) onCode(code);
  }, EVERY_MS);
  const end = () => {
    clearInterval(timer);
    for (const track of media.getTracks()) track.stop();
  };
  signOut.signal.addEventListener("abort", end);
  return end;
}

/** @returns {Promise<Reader | null>} null where the browser cannot (Shape Detection API) */
async function browserReader() {
  const Detector = /** @type {any} */ (globalThis).BarcodeDetector;
  if (Detector === undefined || !(await Detector.getSupportedFormats()).includes("qr_code")) return null;
  const detector = new Detector({ formats: ["qr_code"] });
  const ink = newInk();
  const detect = async (/** @type {CanvasImageSource} */ picture) => (await detector.detect(picture))[0]?.rawValue ?? "";
  return async (video) => {
    // The standard does not promise that a browser's reader knows light codes on a dark ground.
    const code = (await detect(video)) || (await detect(inverted(drawn(video, ink))));
    return { code, seesCode: code !== "" };
  };
}

function newInk() {
  return /** @type {CanvasRenderingContext2D} */ (document.createElement("canvas").getContext("2d", { willReadFrequently: true }));
}

/**
 * Draws the camera's picture, at most `SIDE_PX` a side.
 * @param {HTMLVideoElement} video
 * @param {CanvasRenderingContext2D} ink
 */
function drawn(video, ink) {
  const { canvas } = ink;
  const scale = Math.min(1, SIDE_PX / Math.max(video.videoWidth, video.videoHeight));
  // Setting the size also resets what `inverted` has set.
  canvas.width = Math.round(video.videoWidth * scale);
  canvas.height = Math.round(video.videoHeight * scale);
  ink.drawImage(video, 0, 0, canvas.width, canvas.height);
  return ink;
}

/** @param {CanvasRenderingContext2D} ink */
function inverted(ink) {
  ink.globalCompositeOperation = "difference";
  ink.fillStyle = "white";
  ink.fillRect(0, 0, ink.canvas.width, ink.canvas.height);
  return ink.canvas;
}

/** @returns {Reader} never waits for the network */
function ownReader() {
  const ink = newInk();
  const { canvas } = ink;
  let [fromHost, askedAt] = ["", -Infinity];
  return async (video) => {
    const { data } = drawn(video, ink).getImageData(0, 0, canvas.width, canvas.height);
    const green = new Uint8Array(data.length / 4).map((_, pixel) => data[4 * pixel + 1] ?? 0);
    const own = readTicket(green, canvas.width);
    const code = own.code || fromHost;
    fromHost = "";
    if (code === "" && navigator.onLine && performance.now() - askedAt > HOST_EVERY_MS) {
      askedAt = performance.now();
      void readAtHost(canvas).catch(() => "").then((found) => (fromHost = found));
    }
    return { code, seesCode: own.seesCode };
  };
}

/** @param {HTMLCanvasElement} canvas */
async function readAtHost(canvas) {
  const picture = await new Promise((resolve) => canvas.toBlob(resolve, "image/jpeg", 0.8));
  const answer = await reach(CODES, { method: "POST", body: picture, headers: { "content-type": "image/jpeg" }, signal: AbortSignal.timeout(GONE_MS) });
  return answer.ok ? (await answer.json()).code : "";
}
