// Why a request bypassed the cache, and what to change. Pure.

/** The values of the header x-quartet-cache-reason. */
const REASONS = new Map([
  ["no-store", "the request has the header Cache-Control: no-store. Remove the header."],
  ["disabled", "the cache is switched off. Set plugins.gateway.cache.enabled = true."],
  ["model", "this model group has cache = false. Remove that setting in plugins.gateway.models."],
  ["endpoint", "the gateway never caches the answers of this endpoint."],
  ["conversation", "the request continues a conversation or runs in the background. Send the whole history instead."],
  ["unseen", "the provider runs a tool for it, or fetches a part of its input."],
  ["temperature", "its temperature is above plugins.gateway.cache.temperature_max. Lower it, or raise that limit."],
  [
    "sampled",
    "the model chooses its words at random. Set the temperature to 0, or plugins.gateway.cache.sampled = true.",
  ],
]);

/**
 * @param {{cache: string, cache_reason: string}} head
 * @returns {string} "" unless the request bypassed the cache
 */
export function bypassWords({ cache, cache_reason }) {
  if (cache !== "bypass") return "";
  const reason = REASONS.get(cache_reason);
  return reason === undefined
    ? "This request bypassed the cache."
    : `This request bypassed the cache, because ${reason}`;
}
