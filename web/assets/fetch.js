// One way to ask the host for something, and one way to tell a person what went wrong and what to do next.

import { retryAfter_ms } from "./backoff.js";
import { signedIn, signOut, withPerson } from "./person.js";

/**
 * @typedef {object} FieldError
 * @property {string} field
 * @property {string} message
 */

/**
 * signed-in.js sets this on the pages of a signed-in person. While `isOut`, send nothing: a proxy would begin a sign-in
 * for each request, and so spoil the one that the person has begun.
 */
export const signIn = { isOut: false, hasEnded: async () => false };

/** An answer that is no success, or no answer at all. */
export class Problem extends Error {
  /**
   * @param {object} about
   * @param {"http" | "offline" | "timeout" | "garbled" | "unsendable"} about.kind
   * @param {number} [about.status]
   * @param {string} [about.title]
   * @param {string} [about.detail]
   * @param {string} [about.type]
   * @param {string} [about.request_id]
   * @param {FieldError[]} [about.errors]
   * @param {number | null} [about.retryAfter_ms]
   * @param {boolean} [about.wantsAdmin]
   * @param {Record<string, any>} [about.body] all members of the answer
   */
  constructor(about) {
    super(about.title || about.detail || about.kind);
    this.name = "Problem";
    this.kind = about.kind;
    this.status = about.status ?? 0;
    this.title = about.title ?? "";
    this.detail = about.detail ?? "";
    this.type = about.type ?? "";
    this.request_id = about.request_id ?? "";
    this.errors = about.errors ?? [];
    this.retryAfter_ms = about.retryAfter_ms ?? null;
    this.wantsAdmin = about.wantsAdmin ?? false;
    this.body = about.body ?? {};
  }
}

/**
 * @typedef {object} RequestOptions
 * @property {string} [method]
 * @property {unknown} [body] sent as JSON
 * @property {Record<string, string>} [headers]
 * @property {AbortSignal} [signal]
 * @property {number} [timeout_ms]
 * @property {boolean} [asksForToken] false for what visitors are invited to press: they get the refusal, not a dialog
 */

/**
 * Asks for JSON. Where the host wants the admin token, the user is asked for it, and then the host once more.
 * @param {string} url
 * @param {RequestOptions} [options]
 * @returns {Promise<{status: number, headers: Headers, data: any}>}
 * @throws {Problem} for any answer but a 2xx, and when there is none
 * @throws {DOMException} AbortError when `signal` was the cause
 */
export async function requestJson(url, options = {}) {
  for (;;) {
    try {
      return await requestOnce(url, options);
    } catch (error) {
      const mayAsk = error instanceof Problem && error.wantsAdmin && options.asksForToken !== false;
      if (!(mayAsk && (await askForToken()))) throw error;
    }
  }
}

/** A signal that aborts with the first of these. Safari 16 lacks `AbortSignal.any`. @param {AbortSignal[]} signals */
function firstOf(signals) {
  const first = new AbortController();
  for (const signal of signals) {
    if (signal.aborted) first.abort(signal.reason);
    signal.addEventListener("abort", () => first.abort(signal.reason), { signal: first.signal });
  }
  return first.signal;
}

/**
 * @param {string} url
 * @param {RequestOptions} options
 * @returns {Promise<{status: number, headers: Headers, data: any}>}
 */
async function requestOnce(url, { method = "GET", body, headers = {}, signal, timeout_ms = 15_000 }) {
  const timeout = AbortSignal.timeout(timeout_ms);
  const options = {
    method,
    body: body === undefined ? undefined : JSON.stringify(body),
    headers: {
      accept: "application/json, application/problem+json",
      ...(body === undefined ? {} : { "content-type": "application/json" }),
      ...headers,
    },
    signal: signal === undefined ? timeout : firstOf([signal, timeout]),
  };
  try {
    const response = await reach(url, options);
    const text = await response.text().catch(connectionFailed);
    if (!response.ok) throw problemFrom(response, text);
    return { status: response.status, headers: response.headers, data: text === "" ? null : JSON.parse(text) };
  } catch (error) {
    signal?.throwIfAborted();
    if (timeout.aborted) throw new Problem({ kind: "timeout", detail: `No answer within ${timeout_ms / 1000} s.` });
    if (error instanceof SyntaxError) throw new Problem({ kind: "garbled", detail: "The answer is not valid JSON." });
    throw error;
  }
}

/**
 * Like `fetch`, but it names the page's person, and a failure of the network is a Problem. A mistake of the page stays what it is.
 * @param {string} url
 * @param {RequestInit} [options]
 */
export async function reach(url, options = {}) {
  refuseUnsendable(options.headers ?? {});
  // `fetch` would reject a bad header with the same error as a dead host.
  new Headers(options.headers);
  // After a sign-out, the page that would show an answer is gone.
  if (signOut.signal.aborted) await new Promise(() => {});
  // Pages keep their work and try again, as they do without a network.
  const signedOut = () => new Problem({ kind: "offline", type: "host-signed-out" });
  if (signIn.isOut && (await signIn.hasEnded())) throw signedOut();
  const answer = fetch(withPerson(url), options).catch(connectionFailed);
  const isRefused = await answer.then(({ status, redirected }) => redirected || status === 401 || status === 403, ({ kind }) => kind === "offline");
  if (isRefused && (await signIn.hasEnded())) throw signedOut();
  return answer;
}

/** A user's key goes into a header, which holds only Latin-1. @param {HeadersInit} headers */
function refuseUnsendable(headers) {
  const [found] = /[^\t -~\xa0-\xff]/u.exec(Object.values(headers).join(" ")) ?? [];
  if (found === undefined) return;
  const code = found.codePointAt(0)?.toString(16).toUpperCase().padStart(4, "0");
  throw new Problem({ kind: "unsendable", detail: `A key or another header contains the character “${found}” (U+${code}).` });
}

/**
 * Opens a WebSocket that names the page's person. A sign-out closes it without a call of its handlers.
 * @param {string} url
 * @param {string[]} [protocols]
 */
export function openSocket(url, protocols) {
  const socket = new WebSocket(withPerson(url), protocols);
  socket.binaryType = "arraybuffer";
  if (!signedIn) return socket;
  const end = () => {
    socket.onmessage = null;
    socket.onclose = null;
    socket.close();
  };
  if (signOut.signal.aborted) queueMicrotask(end);
  signOut.signal.addEventListener("abort", end);
  socket.addEventListener("close", () => signOut.signal.removeEventListener("abort", end));
  return socket;
}

/** Handles the rejection of a fetch, or of reading its body. @param {Error} error @returns {never} */
export function connectionFailed(error) {
  if (error?.name === "AbortError") throw error;
  throw new Problem({ kind: error?.name === "TimeoutError" ? "timeout" : "offline", detail: "The connection failed." });
}

/**
 * The problem in an answer's body (RFC 9457), or one made up from its status.
 * @param {{status: number, statusText: string, headers: Headers}} response
 * @param {string} text
 * @returns {Problem}
 */
export function problemFrom(response, text) {
  /** @type {any} */
  let body = {};
  /** @type {Problem["kind"]} */
  let kind = "http";
  try {
    body = JSON.parse(text) ?? {};
  } catch {
    // The host answers in JSON, so this is a proxy.
    if ([502, 503, 504].includes(response.status) && !response.headers.has("retry-after")) kind = response.status === 504 ? "timeout" : "offline";
    if (kind !== "http") body = { detail: "The proxy got no answer from the host." };
  }
  return new Problem({
    kind,
    status: response.status,
    title: asText(body.title) || response.statusText,
    detail: asText(body.detail),
    type: asText(body.type),
    request_id: asText(body.request_id) || response.headers.get("x-request-id") || "",
    errors: fieldErrors(body.errors),
    retryAfter_ms: retryAfter_ms(response.headers.get("retry-after"), Date.now()),
    wantsAdmin: wantsAdmin(response),
    body,
  });
}

/**
 * The problem in words: what happened, what the host said, what to do next.
 * @param {unknown} error
 * @returns {{headline: string, detail: string, next: string}}
 */
export function explain(error) {
  if (!(error instanceof Problem)) {
    return { headline: "The page itself failed", detail: String(error), next: "Reload it, and report this if it comes back." };
  }
  if (error.type === "host-signed-out") return { headline: "Your sign-in has ended", detail: "", next: "Sign in again, then try once more." };
  const wait = error.retryAfter_ms === null ? "" : ` in ${Math.max(1, Math.round(error.retryAfter_ms / 1000))} s`;
  const said = sentence(error.detail || error.title);
  switch (error.kind) {
    case "offline":
      return {
        headline: "The host does not answer",
        detail: "Nothing came back from this address.",
        next: "Check your connection and try again. If the site is yours, see whether the process runs (quartet run).",
      };
    case "timeout":
      return { headline: "The host took too long", detail: said, next: "It may still be working. Try again, or send a smaller request." };
    case "unsendable":
      return { headline: "This cannot be sent", detail: said, next: "No key has that character. Copy the key again." };
    case "garbled":
      return { headline: "The answer cannot be read", detail: said, next: "A proxy may have changed it." };
    default:
      break;
  }
  if (error.status === 503) {
    return { headline: "This part is not running", detail: said, next: `Try again${wait}; the host's page says why it is down.` };
  }
  if (error.status === 429) {
    // The host's limits end with their own advice, which is said once.
    const [, cause = said, when = wait] = /^(.+?)[;,.] try again( .+?)?\.$/i.exec(said) ?? [];
    return { headline: "Too many requests", detail: sentence(cause), next: `Try again${when}.` };
  }
  if (error.status === 401 || error.status === 403) {
    const isTooLarge = /\b(limit|at most|up to)\b/i.test(said);
    const next = isTooLarge ? "Ask for less." : "Ask this site's administrator for access.";
    return { headline: "Not allowed from here", detail: said, next };
  }
  if (error.status === 404) return { headline: "Not found", detail: said, next: "It may have been deleted." };
  if (error.status >= 400 && error.status < 500) {
    return { headline: "The host refused this", detail: said, next: error.errors.length === 0 ? "" : "Correct the marked fields and try again." };
  }
  const id = error.request_id === "" ? "" : ` Its log has the details under request ${error.request_id}.`;
  return { headline: "The host had an error", detail: said, next: `Try again.${id}` };
}

/** The whole explanation as one text. @param {unknown} error */
export function inWords(error) {
  const { headline, detail, next } = explain(error);
  return `${headline}. ${detail} ${next}`;
}

/**
 * What the host says is put between sentences.
 * @param {string} words
 */
function sentence(words) {
  const begun = words.charAt(0).toUpperCase() + words.slice(1);
  return /[.!?…]$/.test(begun) ? begun : `${begun}.`;
}

/**
 * @param {any} errors what a 422 lists: a JSON pointer into the body, or the name of a parameter, each with its detail
 * @returns {FieldError[]}
 */
function fieldErrors(errors) {
  if (!Array.isArray(errors)) return [];
  return errors.map((error) => ({
    field: String(error?.pointer ?? error?.parameter ?? "").replace(/^#?\//, ""),
    message: String(error?.detail ?? error?.message ?? error),
  }));
}

/**
 * @param {unknown} value
 * @returns {string}
 */
function asText(value) {
  return typeof value === "string" ? value : "";
}

/**
 * Whether an answer asks for the admin token: there was none, or a wrong one.
 * @param {{headers: Headers}} response
 */
export function wantsAdmin(response) {
  return response.headers.get("www-authenticate")?.includes('realm="admin"') ?? false;
}

/** Few pages need the dialog, so it loads on demand. */
async function askForToken() {
  const dialog = await import("./admin-token.js");
  return dialog.askForToken();
}
