// Reads QR codes with the phone's camera, a few times a second.
// Where the browser has no reader, this page's own one tries first, and the host's more tolerant one second.

import { reach } from "/assets/fetch.js";
import { signOut } from "/assets/person.js";
import { readTicket } from "./qr-decode.js";

const EVERY_MS = 150;
/** A ticket that stays before the camera is read once; after so long without it, it may come again. */
const GONE_MS = 2500;
const HOST_EVERY_MS = 1000;
const SIDE_PX = 640;
const CODES = "/frontrow/door/api/codes";

/**
 * @param {HTMLVideoElement} video
 * @param {(code: string) => void} onCode
 * @returns {Promise<() => void>} ends it
 * @throws {DOMException} when there is no camera, or it may not be used
 */
export async function readCodes(video, onCode) {
  const media = await navigator.mediaDevices.getUserMedia({ video: { facingMode: "environment" } });
  video.srcObject = media;
  await video.play();
  const read = (await browserReader()) ?? ownReader();
  let last = { code: "", at: 0 };
  let missedAt = 0;
  let isReading = false;
  const timer = setInterval(async () => {
    if (video.videoWidth === 0 || isReading) return;
    isReading = true;
    const code = await read(video).catch(() => "");
    isReading = false;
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

/** @returns {Promise<((video: HTMLVideoElement) => Promise<string>) | null>} null where the browser cannot (Shape Detection API) */
async function browserReader() {
  const Detector = /** @type {any} */ (globalThis).BarcodeDetector;
  if (Detector === undefined || !(await Detector.getSupportedFormats()).includes("qr_code")) return null;
  const detector = new Detector({ formats: ["qr_code"] });
  return async (video) => (await detector.detect(video))[0]?.rawValue ?? "";
}

/** @returns {(video: HTMLVideoElement) => Promise<string>} never waits for the network */
function ownReader() {
  const canvas = document.createElement("canvas");
  const ink = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d", { willReadFrequently: true }));
  let [fromHost, askedAt] = ["", -Infinity];
  return async (video) => {
    const scale = Math.min(1, SIDE_PX / Math.max(video.videoWidth, video.videoHeight));
    canvas.width = Math.round(video.videoWidth * scale);
    canvas.height = Math.round(video.videoHeight * scale);
    ink.drawImage(video, 0, 0, canvas.width, canvas.height);
    const { data } = ink.getImageData(0, 0, canvas.width, canvas.height);
    const green = new Uint8Array(data.length / 4).map((_, pixel) => data[4 * pixel + 1] ?? 0);
    const code = readTicket(green, canvas.width) || fromHost;
    fromHost = "";
    if (code === "" && navigator.onLine && performance.now() - askedAt > HOST_EVERY_MS) {
      askedAt = performance.now();
      void readAtHost(canvas).catch(() => "").then((found) => (fromHost = found));
    }
    return code;
  };
}

/** @param {HTMLCanvasElement} canvas */
async function readAtHost(canvas) {
  const picture = await new Promise((resolve) => canvas.toBlob(resolve, "image/jpeg", 0.8));
  const answer = await reach(CODES, { method: "POST", body: picture, headers: { "content-type": "image/jpeg" }, signal: AbortSignal.timeout(GONE_MS) });
  return answer.ok ? (await answer.json()).code : "";
}
