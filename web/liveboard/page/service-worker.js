// Keeps the board's page in this browser, so that it opens and works while its host is away. Answers only then.

const KEPT = "liveboard-page";
const PAGE = "/liveboard";
/** The page of every other board, which has no second screen. */
const BOARD = "/liveboard/lobby";
/** Where files name the files that they need: in pages, in modules, and in style sheets. */
const NAMES = {
  html: [/(?:href|src)="([^"]+\.\w+)"/g],
  javascript: [/(?:from|import) ?\(?"([^"]+\.js)"/g, /new URL\("([^"]+)", import\.meta\.url/g],
  css: [/url\("([^"]+)"\)/g],
};

const worker = /** @type {any} */ (globalThis);

worker.addEventListener("install", () => worker.skipWaiting());
worker.addEventListener("activate", (/** @type {any} */ event) => event.waitUntil(worker.clients.claim()));
// A page asks for this each time it was loaded: what is kept is of one version of the site.
worker.addEventListener("message", (/** @type {any} */ event) => event.waitUntil(keep(event.data).catch(() => {})));
worker.addEventListener("fetch", (/** @type {any} */ event) => {
  const { request } = event;
  const { origin, pathname } = new URL(request.url);
  if (request.method !== "GET" || origin !== location.origin || ![PAGE, "/assets"].some((path) => `${pathname}/`.startsWith(`${path}/`))) return;
  event.respondWith(fromHost(request).catch((error) => kept(request, error)));
});

/** Fonts are kept as they come: nobody needs all of them. @param {Request} request */
async function fromHost(request) {
  const response = await fetch(request);
  if (response.ok && request.url.endsWith(".woff2")) await (await caches.open(KEPT)).put(request, response.clone());
  return response;
}

/** Fetches the page and all that it may ever need, then keeps it together; throws when something is missing. @param {string[]} fonts paths of those in use */
async function keep(fonts) {
  /** @type {Map<string, Response>} */
  const found = new Map();
  const wanted = [PAGE, BOARD, ...fonts];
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
  const cache = await caches.open(KEPT);
  for (const [path, response] of found) await cache.put(path, response);
}

/** What was kept, whatever the board: its page is the same for all. @param {Request} request @param {Error} error when there is nothing */
async function kept(request, error) {
  const found = await caches.match(request.mode === "navigate" ? BOARD : request, { ignoreSearch: true, ignoreVary: true });
  if (!found) throw error;
  return found;
}
