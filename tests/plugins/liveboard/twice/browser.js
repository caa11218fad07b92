// As much of a browser as the page's modules need. Timers never fire: a story decides when things happen.

import { request } from "node:http";
import { setTimeout } from "node:timers";

const HOST = process.argv[2];
const PATIENCE_MS = 60_000;
const [BINARY, PING, PONG] = [2, 9, 10];

/** By a person's name for a board: `{isOnline, cache, stores, beforeAnswer}`. The name is `room~person`. */
export const devices = new Map();
/** Gets each function that a module wants repeated. */
export const intervals = { take() {} };
export const tick = () => new Promise(setImmediate);

/** Resolves when a check holds after a `news` event. */
export function until(target, check, what) {
  if (check()) return;
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`waited in vain for ${what}`)), PATIENCE_MS);
    target.addEventListener("news", function look() {
      if (!check()) return;
      target.removeEventListener("news", look);
      timer.close();
      resolve();
    });
  });
}

const nameIn = (text) => /[\w-]+~\w+/.exec(text)?.[0];
const addressOf = (path) => HOST + path.replace(/~\w+/, "");

export async function openKept(store) {
  const shelf = (room) => {
    const { stores } = devices.get(nameIn(room));
    stores[store + room] ??= new Map();
    return stores[store + room];
  };
  return {
    read: async (room) => [...shelf(room).values()].sort((a, b) => a.site.localeCompare(b.site) || a.seq - b.seq),
    async write(puts, deletes) {
      for (const row of puts) shelf(row.room).set(`${row.site}:${row.seq}`, row);
      for (const row of deletes) shelf(row.room).delete(`${row.site}:${row.seq}`);
    },
  };
}

const held = new Set();
const locks = {
  async request(name, _options, use) {
    if (held.has(name)) return use(null);
    held.add(name);
    await use({});
    held.delete(name);
  },
};

/** With a person's network and HTTP cache. */
async function fetch(path, { method = "GET", headers, body, cache } = {}) {
  const device = devices.get(nameIn(path));
  if (method === "GET" && !cache && device?.cache.has(path)) return device.cache.get(path);
  if (device && !device.isOnline) throw new TypeError("offline");
  const data = body instanceof Blob ? Buffer.from(await body.arrayBuffer()) : body;
  const answer = await new Promise((resolve, reject) => {
    request(addressOf(path), { method, headers }, resolve).on("error", reject).end(data);
  });
  const bytes = Buffer.concat(await answer.toArray());
  await device?.beforeAnswer?.(path);
  const response = {
    ok: answer.statusCode < 300,
    status: answer.statusCode,
    headers: { get: (name) => answer.headers[name] ?? null },
    arrayBuffer: async () => bytes,
    text: async () => String(bytes),
    json: async () => JSON.parse(bytes),
  };
  if (method === "GET" && answer.headers["cache-control"]?.includes("immutable")) device?.cache.set(path, response);
  return response;
}

/** Unlike Node's own WebSocket, this one resets its connection when it closes. It takes frames below 64 KiB. */
class WebSocket {
  static OPEN = 1;
  readyState = 0;
  #stream;
  #rest = Buffer.alloc(0);

  constructor(path, protocols) {
    const headers = {
      connection: "upgrade",
      upgrade: "websocket",
      "sec-websocket-version": 13,
      "sec-websocket-key": btoa("sixteen letters."),
      "sec-websocket-protocol": protocols.join(", "),
    };
    const opening = request(addressOf(path), { headers, agent: false }).end();
    opening.on("upgrade", (_, stream) => {
      if (this.readyState) return stream.destroy();
      [this.#stream, this.readyState] = [stream.setNoDelay(), 1];
      stream.on("data", (data) => this.#read(data)).on("error", () => this.onclose());
      this.onopen();
    });
  }

  send(bytes, kind = BINARY) {
    const length = bytes.length < 126 ? [0x80 | bytes.length] : [0xfe, bytes.length >> 8, bytes.length & 255];
    this.#stream.write(Buffer.concat([Buffer.from([0x80 | kind, ...length, 0, 0, 0, 0]), bytes]));
  }

  close() {
    this.readyState = 3;
    this.#stream?.resetAndDestroy();
  }

  #read(data) {
    let rest = Buffer.concat([this.#rest, data]);
    for (;;) {
      const [start, length] = rest[1] < 126 ? [2, rest[1]] : [4, rest[2] * 256 + rest[3]];
      if (!(start + length <= rest.length)) break;
      const [kind, payload] = [rest[0] & 15, rest.subarray(start, start + length)];
      if (kind === BINARY) this.onmessage({ data: payload });
      if (kind === PING) this.send(payload, PONG);
      rest = rest.subarray(start + length);
    }
    this.#rest = rest;
  }
}

class Element {
  dataset = {};
  querySelector() {}
  showModal() {}
  close() {}
}
const elements = {};

Object.defineProperty(globalThis, "navigator", { value: { locks } });
Object.assign(globalThis, {
  fetch,
  WebSocket,
  HTMLElement: Element,
  HTMLDialogElement: Element,
  document: {
    documentElement: new Element(),
    getElementById: () => null,
    querySelector: (name) => (elements[name] ??= new Element()),
  },
  addEventListener() {},
  setTimeout: () => 1,
  clearTimeout() {},
  setInterval: (action) => intervals.take(action),
});
