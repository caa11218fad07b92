// Keeps the door's page in this browser, so that it opens without a network. The host's answer comes first, so
// each load with a network brings the newest page.

const KEPT = "frontrow-door";
const PAGE = "/frontrow/door";
/** A network that is connected but carries nothing would keep the page loading for minutes. */
const ANSWER_MS = 5000;

const worker = /** @type {any} */ (globalThis);
/** Pages that came from the cache. Their files come from there too, at once and of the same version. @type {Set<string>} */
const offlineClients = new Set();

worker.addEventListener("install", () => worker.skipWaiting());
worker.addEventListener("activate", (/** @type {any} */ event) => event.waitUntil(worker.clients.claim()));
// The page says what it was made of, each time it was loaded.
worker.addEventListener("message", (/** @type {any} */ event) => event.waitUntil(keep(event.data).catch(() => warn(event.source))));
worker.addEventListener("fetch", (/** @type {any} */ event) => {
  const { request } = event;
  if (request.method !== "GET" || new URL(request.url).pathname.startsWith(`${PAGE}/api/`)) return;
  event.respondWith(answer(event));
});

/** @param {string[]} urls */
async function keep(urls) {
  await (await caches.open(KEPT)).addAll(urls.map((url) => new Request(url, { cache: "no-cache" })));
}

/** Tells a page that it will not open without a network. @param {{postMessage(text: string): void}} client */
async function warn(client) {
  if (!(await find(PAGE))) client.postMessage("not kept");
}

/** @param {Request | string} key */
const find = (key) => caches.match(key, { cacheName: KEPT, ignoreSearch: true, ignoreVary: true });

/** @param {{request: Request, clientId: string, resultingClientId: string}} event */
async function answer({ request, clientId, resultingClientId }) {
  const isPage = request.mode === "navigate";
  const isOtherPage = isPage && new URL(request.url).pathname.replace(/\/$/, "") !== PAGE;
  const kept = isOtherPage ? undefined : await find(isPage ? PAGE : request);
  if (kept === undefined) return fetch(request);
  if (isPage || !offlineClients.has(clientId)) {
    const fresh = await Promise.race([fetch(request).catch(() => null), new Promise((resolve) => setTimeout(resolve, ANSWER_MS))]);
    if (fresh && fresh.status < 500) return fresh;
  }
  if (resultingClientId) offlineClients.add(resultingClientId);
  return kept;
}
