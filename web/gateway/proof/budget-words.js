// The result of the budget proof in figures and sentences. Pure.

import { count, counted, span } from "../../assets/format.js";

/**
 * @typedef {object} BudgetResult
 * @property {number} answered
 * @property {number} refused
 * @property {number} failed
 * @property {number} budget_usd
 * @property {number} billed_usd
 * @property {{requests: number, input_tokens: number, output_tokens: number, cost_usd: number}} provider
 * @property {number} overspend_requests
 * @property {number} elapsed_ms
 */

/**
 * All digits are shown, so that two amounts look equal only when they are.
 * @param {number} usd
 */
const dollars = (usd) => `$${usd.toLocaleString("en", { minimumFractionDigits: 3, maximumFractionDigits: 9 })}`;

/**
 * @param {BudgetResult} result
 * @returns {Record<string, string>}
 */
export function budgetFigures(result) {
  return {
    budget: dollars(result.budget_usd),
    answered: count(result.answered),
    refused: count(result.refused),
    billed: dollars(result.billed_usd),
    counted: dollars(result.provider.cost_usd),
    overspend: result.overspend_requests.toLocaleString("en"),
  };
}

/**
 * @param {BudgetResult} result
 * @returns {string}
 */
export function budgetWords({ provider, billed_usd, budget_usd, failed, elapsed_ms }) {
  const tokens = counted(provider.input_tokens + provider.output_tokens, "token");
  const over = provider.cost_usd - budget_usd;
  return [
    `The provider counted ${tokens} for ${counted(provider.requests, "request")} in ${span(elapsed_ms)}.`,
    over > 0 ? `That is ${dollars(over)} over the budget.` : "That is within the budget.",
    billed_usd === provider.cost_usd ? "The gateway's bill is the same." : "The gateway's bill differs.",
    ...(failed > 0 ? [`${counted(failed, "request")} failed for another reason.`] : []),
  ].join(" ");
}
