"""What each target answered to a request, without the words that a provider quotes from the prompt."""

from typing import Final

from plugins.gateway.request_log.entries import ATTEMPTS_MAX, FailedAttempt
from plugins.gateway.upstream.calls import Call
from plugins.gateway.upstream.quotations import without_quotations

MESSAGE_CHARS_MAX: Final = 300
_ABOUT_PROVIDER: Final = ("rate_limit", "quota", "auth", "overloaded", "capacity", "unreachable", "disconnected")


def failures_of(call: Call, *, has_failed: bool, may_quote: bool) -> tuple[FailedAttempt, ...]:
    """The call's failed attempts in order. If it `has_failed`, the targets that were not asked follow."""
    made = []
    for target, failure in call.failures[:ATTEMPTS_MAX]:
        message = failure.error.message[:MESSAGE_CHARS_MAX]
        if not may_quote and failure.cause == "generation":
            message = "The model's output was invalid."
        elif not may_quote and failure.cause not in _ABOUT_PROVIDER and not failure.cause.endswith("_timeout"):
            message = without_quotations(message, call)
        if failure.reason:
            message = f"{message}: {failure.reason}"
        made.append(FailedAttempt(target=target, status=failure.status or None, cause=failure.cause, message=message))
    asked = {target for target, _ in call.failures}
    skipped = [member.target for member in call.route.members if has_failed and member.target.name not in asked]
    for each in skipped:
        message = "" if each.is_healthy else "The target was paused after earlier failures."
        made.append(FailedAttempt(target=each.name, status=None, cause="not_asked", message=message))
    return tuple(made)
