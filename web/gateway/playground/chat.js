// Asks the gateway as any OpenAI client would: /v1/chat/completions, as a whole or as a stream.

import { Problem, problemFrom, reach } from "../../assets/fetch.js";
import { EventParser } from "../../assets/sse.js";
import { CHAT } from "../source.js";

/**
 * @typedef {object} Question
 * @property {string} model
 * @property {{role: string, content: string}[]} messages
 * @property {boolean} stream
 * @property {number | null} [temperature] 0 by default; null leaves it to the provider
 * @property {boolean} [isFresh] the cache may not answer it
 * @property {string} [key] a virtual key, where the gateway wants one
 * @property {import("../source.js").Source} [source] the real gateway by default
 *
 * @typedef {object} Answer
 * @property {string} text
 * @property {string} model who answered, by its own account
 * @property {string} provider
 * @property {string} cache "hit", "miss", "joined" …
 * @property {string} cache_reason why the request bypassed the cache, if it did
 * @property {string} attempts
 * @property {string} request_id
 * @property {boolean} isEcho a simulated model gave it, which says back what it is told
 * @property {string} finish_reason
 * @property {{prompt_tokens?: number, completion_tokens?: number} | null} usage
 * @property {number | null} first_token_ms from sending to the first text
 * @property {number} elapsed_ms
 * @property {number} chunks
 *
 * @typedef {Pick<Answer, "provider" | "cache" | "cache_reason" | "attempts" | "request_id" | "isEcho">} Head known before the text
 *
 * @typedef {object} Listener
 * @property {(head: Head) => unknown} [onHead]
 * @property {(text: string) => unknown} [onText] each new piece
 */

/**
 * @param {Question} question
 * @param {Listener & {signal?: AbortSignal}} [options]
 * @returns {Promise<Answer>} a complete one: it has its finish_reason, a stream its end mark too
 * @throws {Problem} when there is no answer, or only a part of one
 * @throws {DOMException} AbortError when `signal` was the cause
 */
export async function ask({ model, messages, stream, temperature = 0, isFresh = false, key = "", source = "real" }, { onHead, onText, signal } = {}) {
  const began = performance.now();
  const response = await reach(CHAT[source], {
    method: "POST",
    body: JSON.stringify({ model, messages, temperature: temperature ?? undefined, stream, ...(stream ? { stream_options: { include_usage: true } } : {}) }),
    headers: {
      "content-type": "application/json",
      ...(isFresh ? { "cache-control": "no-cache" } : {}),
      ...(key === "" ? {} : { authorization: `Bearer ${key}`, "x-api-key": key }),
    },
    signal,
  });
  let head = headOf(response.headers);
  if (!response.ok) throw problemOf(response, await response.text().catch(() => ""));
  onHead?.(head);
  const reading = new Reading(onText, began);
  try {
    if (stream) {
      await readEvents(response, reading, (comments) => {
        head = headOf(response.headers, comments);
        onHead?.(head);
      });
    } else reading.whole(await response.json().catch(brokeOff));
  } catch (error) {
    signal?.throwIfAborted();
    throw error instanceof SyntaxError ? new Problem({ kind: "garbled", detail: "The answer is not valid JSON." }) : error;
  }
  const answer = { ...head, ...reading.answer, elapsed_ms: performance.now() - began };
  if (answer.finish_reason === "") throw new Problem({ kind: "garbled", detail: "The answer has no end." });
  return answer;
}

/**
 * Who answers. A stream that waited long for its provider names it in comments before the first event.
 * @param {Headers} headers
 * @param {string} [comments] the beginning of a stream
 * @returns {Head}
 */
export function headOf(headers, comments = "") {
  const late = new Map([...comments.matchAll(/^: (x-quartet-[a-z-]+): (.*)$/gm)].map(([, name, value]) => [name, value]));
  const said = (/** @type {string} */ name) => late.get(name) ?? headers.get(name) ?? "";
  return {
    provider: said("x-quartet-provider"),
    cache: said("x-quartet-cache").toLowerCase(),
    cache_reason: said("x-quartet-cache-reason"),
    attempts: said("x-quartet-attempts"),
    request_id: said("x-request-id"),
    isEcho: said("x-quartet-simulated") === "true" && said("x-quartet-model") === "echo",
  };
}

/**
 * The problem in an answer's body, which has OpenAI's shape, or in the error event of a stream.
 * @param {{status: number, statusText: string, headers: Headers}} response
 * @param {string} text
 * @returns {Problem}
 */
export function problemOf(response, text) {
  const problem = problemFrom(response, text);
  const { code, message } = problem.body.error ?? problem.body;
  return new Problem({ ...problem, title: String(code ?? problem.title), detail: String(message ?? problem.detail) });
}

/** An answer as it comes together. */
export class Reading {
  /** @type {Omit<Answer, keyof Head | "elapsed_ms">} */
  answer = { text: "", model: "", finish_reason: "", usage: null, first_token_ms: null, chunks: 0 };
  isDone = false;
  #onText;
  #began;

  /**
   * @param {((text: string) => unknown) | undefined} onText
   * @param {number} began
   */
  constructor(onText, began) {
    this.#onText = onText;
    this.#began = began;
  }

  /** @param {any} document a chat.completion */
  whole(document) {
    this.#take(document, "message");
    this.isDone = true;
  }

  /**
   * One event of a stream.
   * @param {string} data
   * @throws {Problem} when it is an error
   */
  event(data) {
    if (data === "[DONE]") {
      this.isDone = true;
      return;
    }
    const document = JSON.parse(data);
    if (document.error) {
      throw new Problem({ kind: "garbled", title: String(document.error.code ?? "error"), detail: String(document.error.message ?? "") });
    }
    this.answer.chunks += 1;
    this.#take(document, "delta");
  }

  /**
   * @param {any} document
   * @param {"message" | "delta"} part of the choice that has the text
   */
  #take(document, part) {
    const choice = document?.choices?.[0];
    this.answer.finish_reason = choice?.finish_reason ?? this.answer.finish_reason;
    this.answer.model = document?.model ?? this.answer.model;
    this.answer.usage = document?.usage ?? this.answer.usage;
    const text = choice?.[part]?.content;
    if (typeof text !== "string" || text === "") return;
    this.answer.first_token_ms ??= performance.now() - this.#began;
    this.answer.text += text;
    this.#onText?.(text);
  }
}

/**
 * @param {Response} response
 * @param {Reading} reading
 * @param {(text: string) => void} onFirstEvent gets the stream up to its first event
 */
async function readEvents(response, reading, onFirstEvent) {
  if (response.body === null) throw new Problem({ kind: "garbled", detail: "The answer has no body." });
  const parser = new EventParser();
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  /** @type {string | null} */
  let beginning = "";
  for (;;) {
    const { value, done } = await reader.read().catch(brokeOff);
    if (done) break;
    const events = parser.push(value);
    if (beginning !== null) {
      beginning += value;
      if (events.length > 0) {
        onFirstEvent(beginning);
        beginning = null;
      }
    }
    for (const { data } of events) reading.event(data);
  }
  if (!reading.isDone) throw new Problem({ kind: "garbled", title: "The stream broke off", detail: "It ended without its end mark." });
}

/** @returns {never} */
function brokeOff() {
  throw new Problem({ kind: "garbled", title: "The answer broke off", detail: "The connection ended before the answer did." });
}
