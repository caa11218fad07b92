// Keeps the board's page in this browser, so that it opens and works while its host is away. Answers only then.

const KEPT = "liveboard-page-2";
const PAGE = "/liveboard";
/** The page of every other board, which has no second screen. */
const BOARD = "/liveboard/lobby";
/** Only this page may show inside other sites. */
const EMBEDDED = "/liveboard/-/embed/lobby";
/** A proxy may wait an hour for a frozen host. */
const ANSWER_MS = 5000;
/** A page that came from the host waits longer for its files, because the kept ones may be of another version. */
const FILE_MS = 30_000;
/** Where files name the files that they need: in pages, in modules, and in style sheets. */
const NAMES = {
  html: [/(?:href|src)="([^"]+\.\w+)"/g],
  javascript: [/(?:from|import) ?\(?"([^"]+\.js)"/g, /new URL\("([^"]+)", import\.meta\.url/g],
  css: [/url\("([^"]+)"\)/g],
};

const worker = /** @type {any} */ (globalThis);
/** Pages that came from the cache, and their workers. Their files come from there too. @type {Set<string>} */
const offlineClients = new Set();

// A new version of this file waits until all pages have closed. If it replaced the worker under a page that is loading, Chromium could hang.
worker.addEventListener("activate", (/** @type {any} */ event) => event.waitUntil(worker.clients.claim()));
// A page asks for this each time it was loaded: what is kept is of one version of the site.
worker.addEventListener("message", (/** @type {any} */ event) => event.waitUntil(keep(event.data, event.source.url).catch((error) => event.source.postMessage(error.name))));
worker.addEventListener("fetch", (/** @type {any} */ event) => {
  const { request } = event;
  const { origin, pathname } = new URL(request.url);
  if (request.method !== "GET" || origin !== location.origin || ![PAGE, "/assets"].some((path) => `${pathname}/`.startsWith(`${path}/`))) return;
  event.respondWith(answer(event));
});

/** @param {{request: Request, clientId: string, resultingClientId: string}} event */
async function answer({ request, clientId, resultingClientId }) {
  const isPage = request.mode === "navigate";
  const kept = await caches.match(isPage ? pageFor(request.url) : request, { cacheName: KEPT, ignoreVary: true });
  if (!kept) return fromHost(request);
  if (isPage || !offlineClients.has(clientId)) {
    const fresh = await Promise.race([fromHost(request).catch(() => null), new Promise((done) => setTimeout(done, isPage ? ANSWER_MS : FILE_MS))]);
    // A proxy answers 502, 503 or 504 for a host that is away.
    if (fresh && fresh.status < 500) return fresh;
  }
  if (resultingClientId) offlineClients.add(resultingClientId);
  return kept;
}

/** All boards have the same page. @param {string} url */
const pageFor = (url) => (new URL("lobby", url).pathname === EMBEDDED ? EMBEDDED : BOARD);

/** Fonts are kept as they come: nobody needs all of them. @param {Request} request */
async function fromHost(request) {
  const response = await fetch(request);
  if (response.ok && request.url.endsWith(".woff2")) await (await caches.open(KEPT)).put(request, response.clone()).catch(() => {});
  return response;
}

/**
 * Fetches the page and all that it may ever need, then keeps it together; throws when something is missing.
 * @param {string[]} fonts paths of those in use @param {string} url of the page that asks
 */
async function keep(fonts, url) {
  const cache = await caches.open(KEPT);
  /** @type {Map<string, Response>} */
  const found = new Map();
  const wanted = [PAGE, BOARD, pageFor(url), ...fonts];
  if ((await cache.match(EMBEDDED)) && (await fetch(EMBEDDED)).ok) wanted.push(EMBEDDED);
  for (let path = wanted.pop(); path !== undefined; path = wanted.pop()) {
    if (found.has(path)) continue;
    const response = await fetch(path);
    if (!response.ok) throw new Error(`${path} is ${response.status}`);
    found.set(path, response.clone());
    const type = response.headers.get("content-type") ?? "";
    const text = await response.text();
    for (const [kind, patterns] of Object.entries(NAMES)) {
      if (!type.includes(kind)) continue;
      for (const name of patterns.flatMap((pattern) => [...text.matchAll(pattern)])) wanted.push(new URL(String(name[1]), response.url).pathname);
    }
  }
  await Promise.all([...found].map(([path, response]) => cache.put(path, response)));
  for (const old of await cache.keys()) if (!found.has(new URL(old.url).pathname) && !old.url.endsWith(".woff2")) await cache.delete(old);
}
