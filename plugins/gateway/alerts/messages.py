"""What an alert says, and the message in which Slack's incoming webhooks take it. No I/O."""

import html
from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Any, Final, NamedTuple

from pydantic_core import to_json

from plugins.gateway.budgets.periods import reset_day, start_of
from plugins.gateway.core.usage import NANO

PERCENTS: Final = (100, 80)
QUIET_S: Final = 3600
"""A provider raises one alert in this time."""
_MODELS_SHOWN: Final = 3
_NAME_CHARS_MAX: Final = 128
_ADJECTIVES: Final = {"day": "daily", "week": "weekly", "month": "monthly", "total": "total"}


class Mark(NamedTuple):
    """Tells a new alert from a repeat. A value has reached `threshold`, and is now at `level`.

    The alert is a repeat if the subject has raised one of at least this `percent` at a level that was already past the
    threshold. So a raised budget gets new alerts, and a lowered one gets none twice. For a breaker, the value is time.
    """

    subject: str
    percent: int
    threshold: int
    level: int
    kept_until: float | None
    """When the subject can be forgotten, in Unix seconds. None for never."""


class Alert(NamedTuple):
    """`line` is for people. `event` and `fields` are for programs."""

    event: str
    line: str
    fields: dict[str, Any]

    def message(self) -> str:
        """The webhook's body. Slack shows the block, in which it makes no link or mention of users' text."""
        text = html.escape(self.line, quote=False)
        body = {
            "text": text,
            "mrkdwn": False,
            "blocks": [{"type": "section", "text": {"type": "plain_text", "text": text, "emoji": False}}],
            "unfurl_links": False,
            "unfurl_media": False,
            "metadata": {"event_type": self.event, "event_payload": self.fields},
        }
        return to_json(body).decode()


TEST: Final = Alert("test", "This is a test. The alerts of Quartet's gateway arrive here.", {})


class Standing(NamedTuple):
    """An account's budget and spend in one period, in nano-dollars."""

    tenant: str
    kind: str
    period: int
    budget: int
    spent: int
    unsettled: int = 0

    def mark(self) -> Mark | None:
        """Of the highest threshold that the spend has reached. A budget of zero is a block, and has none."""
        for percent in PERCENTS if self.budget else ():
            threshold = -(-self.budget * percent // 100)
            if self.spent >= threshold:
                # A host whose clock is late must still find the mark.
                kept_until = None if self.kind == "total" else start_of(self.kind, self.period + 2)
                return Mark(f"{self.tenant}/{self.kind}/{self.period}", percent, threshold, self.spent, kept_until)
        return None


def budget_alert(standing: Standing, percent: int, account: str, names: dict[str, str]) -> Alert:
    """`account` is "key", "team", "member" or "customer". `names` has its "key", "team", "person" and "customer"."""
    verb = "used up" if percent == 100 else f"reached {percent} % of"
    amounts = f"{_dollars(standing.spent)} of {_dollars(standing.budget)}"
    line = f"{_who(account, names)} has {verb} its {_ADJECTIVES[standing.kind]} budget: {amounts}."
    fields: dict[str, Any] = {"account": account, **names, "percent": percent, "budget_period": standing.kind}
    fields |= {"spent_usd": standing.spent / NANO, "budget_usd": standing.budget / NANO}
    if standing.unsettled:
        line += " The spend may include an estimate for interrupted requests."
    if day := reset_day(standing.kind, standing.period):
        line += f" The budget resets on {day} (UTC)."
        fields["resets_on"] = day
    else:
        line += " The budget does not reset."
    return Alert("budget_used_up" if percent == 100 else "budget_low", line, fields)


def mention_of(customer: str) -> str:
    """The text by which the messages about a customer can be found."""
    return f'"customer":{to_json(customer).decode()}'


def breaker_mark(provider: str, unix_s: float) -> Mark:
    """One mark stands for all models of a provider."""
    return Mark(f"breaker:{provider}", 100, int(unix_s) - QUIET_S, int(unix_s), unix_s + 2 * QUIET_S)


def breaker_alert(provider: str, models: Sequence[str], unix_s: float) -> Alert:
    """Clients choose the names of models."""
    shown = [model[:_NAME_CHARS_MAX] for model in models[:_MODELS_SHOWN]]
    named = ", ".join(map(_quoted, shown))
    if len(models) > len(shown):
        named += f" and {len(models) - len(shown)} more"
    at = datetime.fromtimestamp(int(unix_s), UTC)
    line = f"The provider {_quoted(provider)} is failing: its breaker opened for {named} at {at:%Y-%m-%d %H:%M} UTC."
    return Alert("breaker_open", line, {"provider": provider, "models": shown, "at": at.isoformat()})


def _who(account: str, names: dict[str, str]) -> str:
    quoted = {part: _quoted(name) for part, name in names.items()}
    if account == "team":
        return f"The team {quoted['team']}"
    if account == "member":
        return f"The account of {quoted['person']} in the team {quoted['team']}"
    key = f"key {quoted['key']} of {quoted['person']}" if "person" in names else f"key {quoted['key']}"
    if account == "key":
        return f"The {key}"
    return (
        f"The customer {quoted['customer']} of the {key}" if names["customer"] else f"The unnamed customer of the {key}"
    )


def _quoted(name: str) -> str:
    """A line break or a change of the writing direction would let a name pose as a message of its own."""
    printable = "".join(char if char.isprintable() else " " for char in name[:_NAME_CHARS_MAX])
    return '"{}"'.format(printable.replace('"', "'"))


def _dollars(nano_usd: int) -> str:
    """With cents. An amount below a dollar has all its digits."""
    if nano_usd >= NANO:
        return f"${nano_usd / NANO:,.2f}"
    return "$0." + f"{nano_usd:09d}".rstrip("0").ljust(2, "0")
