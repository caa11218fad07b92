// Which gateway a part of the page talks to: the real one, or the visitor's own demo gateway.

/** @typedef {"real" | "demo"} Source */

export const API = { real: "/api/gateway", demo: "/api/gateway/demo" };
export const CHAT = { real: "/v1/chat/completions", demo: `${API.demo}/chat/completions` };
/** The demo gateway's providers, in the order in which its model `demo` tries them. */
export const DEMO_PROVIDERS = ["simulated", "simulated-b", "simulated-c", "simulated-d"];
export const DEMO_MODELS = ["demo", ...DEMO_PROVIDERS.flatMap((name) => [`${name}/echo`, `${name}/story`])];

/**
 * Asks the page to show the gateway that `part` is about to use.
 * @param {EventTarget} part
 * @param {Source} source
 */
export function announce(part, source) {
  part.dispatchEvent(new CustomEvent("using", { bubbles: true, detail: source }));
}
