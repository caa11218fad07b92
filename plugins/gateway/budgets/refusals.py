"""The errors that a key or a team gets at its limits."""

from collections.abc import Iterable
from typing import Final

from plugins.gateway.budgets.periods import period_of, reset_day
from plugins.gateway.budgets.shares import Account
from plugins.gateway.budgets.tenants import TEAM as TEAM
from plugins.gateway.core.errors import ApiError

RETRY_S: Final = 1.0


def refusal(account: Account, what: str, wait_ms: int) -> ApiError:
    """The 429 for a "budget" that is used up or "reserved", or a limit on "parallel", "tokens" or "requests"."""
    who = account.who
    if what == "budget":
        holder = who[0].upper() + who[1:]
        message = f"{holder} has used up its budget. An administrator can raise it."
        if day := reset_day(account.budget_period, period_of(account.budget_period)):
            message += f" The budget resets on {day} (UTC)."
        if account.spending.unsettled_nano_usd:
            message += " The spend may include an estimate for interrupted requests, which is not settled yet."
        return ApiError(429, "insufficient_quota", message, type="insufficient_quota", should_retry=False)
    if what == "reserved":
        message = (
            f"The rest of the budget of {who} is reserved for requests in progress. "
            "Try again when they end. A request with a lower max_tokens reserves less."
        )
        return ApiError(429, "budget_reserved", message, retry_after_s=wait_ms / 1000)
    if what == "parallel":
        message = f"Rate limit reached: {who} may have {account.parallel_requests_max} requests in progress"
    else:
        message = f"Rate limit reached: {who} has used up its {what} per minute"
    return ApiError(429, "rate_limit_exceeded", message, retry_after_s=wait_ms / 1000)


def check_budgets(accounts: Iterable[Account]) -> None:
    """Raise `ApiError` 429 if one of these has used up its budget. Call it only for work that costs money."""
    for account in accounts:
        if account.spending.is_exhausted(period_of(account.budget_period)):
            raise refusal(account, "budget", 0)


def revoked() -> ApiError:
    """The 401 for a request that waited while its key ended."""
    return ApiError(401, "invalid_api_key", "This key was revoked, or it has expired")


def limits_unavailable() -> ApiError:
    """The 503 for limits whose store is away."""
    message = "The limits of this key cannot be checked now, because Postgres or Redis is unavailable. Try again."
    return ApiError(503, "limits_unavailable", message, retry_after_s=RETRY_S)
