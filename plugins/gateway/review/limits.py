"""Reviews the limits of one key or team, whether they come from the configuration, a command or a form."""

import fnmatch
from collections.abc import Iterable, Iterator
from datetime import UTC, date, datetime

from pydantic import BaseModel

from host.api import Remark
from plugins.gateway.config.customer_exceptions import UNLIMITED
from plugins.gateway.config.settings import BUDGETS, GRANTS, LimitedSettings, Settings
from plugins.gateway.keys.key import GROUPS
from plugins.gateway.review.known_models import KnownModels, has_wildcard
from plugins.gateway.review.wildcards import refuse_wildcards


def review_limits(account: LimitedSettings, settings: Settings, models: KnownModels) -> Iterator[Remark]:
    """The remarks about a key or a team. The path of each is the name of a limit."""
    yield from review_values(account)
    for field in GROUPS:
        yield from refuse_wildcards(getattr(account, field, ()), (field,))
    yield from unknown_models(filter(_is_plain, account.models), models)
    yield from unknown_tools(filter(_is_plain, account.tools), settings)
    yield from _idle_budgets(account)


def _idle_budgets(account: LimitedSettings) -> Iterator[Remark]:
    exceptions = getattr(account, "customer_exceptions", {}).values()
    for amount, period in BUDGETS.items():
        is_for_exceptions = amount == "customer_budget_usd" and any(isinstance(each, float) for each in exceptions)
        has_period = getattr(account, period, "month") != "month"
        if has_period and getattr(account, amount) is None and not is_for_exceptions:
            yield Remark((period,), f"it limits nothing without {amount}")
    if set(exceptions) == {UNLIMITED} and getattr(account, "customer_budget_usd", None) is None:
        yield Remark(("customer_exceptions",), f'"{UNLIMITED}" changes nothing without customer_budget_usd')


def review_values(given: BaseModel) -> Iterator[Remark]:
    """The remarks that need nothing but the values themselves."""
    for field, names in given.model_dump(include={"models", *GRANTS, *GROUPS}, exclude_none=True).items():
        for name in names:
            if slip := _slip_in(name):
                yield Remark((field,), slip)
    if last_day := getattr(given, "expires", None):
        yield from _expiry(last_day)


def unknown_models(patterns: Iterable[str], models: KnownModels) -> Iterator[Remark]:
    for pattern in patterns:
        if not models.may_be_asked_for(pattern):
            yield Remark(("models",), f'"{pattern}" matches no known model or group{models.suggestion(pattern)}')


def unknown_tools(patterns: Iterable[str], settings: Settings) -> Iterator[Remark]:
    for pattern in patterns:
        if not _may_match_tool(pattern, settings):
            yield Remark(("tools",), f'"{pattern}" matches no tool of tool_servers, whose names are SERVER_TOOL')


def _is_plain(name: str) -> bool:
    return not _slip_in(name)


def _slip_in(name: str) -> str:
    if not name:
        return "the empty name matches nothing — remove it"
    # The commas of an LDAP name, such as cn=staff,dc=example, are no mistake.
    if "," in name and "=" not in name:
        return f'"{name}" counts as one name — if you meant several, list each alone'
    if name != name.strip():
        return f'the spaces around "{name}" are part of the name'
    return ""


def _expiry(text: str) -> Iterator[Remark]:
    try:
        last_day = date.fromisoformat(text)
    except ValueError:
        yield Remark(("expires",), f'expected a date such as "2027-01-31", found "{text}"', refuses=True)
        return
    if last_day < datetime.now(UTC).date():
        yield Remark(("expires",), f"the key's last day was {last_day}, so its requests get 401")


def _may_match_tool(pattern: str, settings: Settings) -> bool:
    server, _, tool = pattern.partition("_")
    if "*" in server:
        start, _, _ = server.partition("*")
        return bool(fnmatch.filter(settings.tool_servers, f"{start}*"))
    servers = [settings.tool_servers[name] for name in fnmatch.filter(settings.tool_servers, server)]
    return bool(tool) and any(has_wildcard(tool) or each.offers(tool) for each in servers)
