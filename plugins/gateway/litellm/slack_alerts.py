"""Carries over the webhook of LiteLLM's Slack alerts. No alert restricts anything, so nothing here blocks."""

from typing import Any, Final

from plugins.gateway.litellm.secrecy import shown
from plugins.gateway.litellm.source import Table

SETTINGS: Final = ("alerting", "alert_types", "alert_to_webhook_url", "alerting_config")
_VARIABLE: Final = "SLACK_WEBHOOK_URL"
"""LiteLLM reads it for each type that has no address of its own."""
_BUDGETS: Final = "budget_alerts"
_OUTAGES: Final = ("outage_alerts", "region_outage_alerts", "cooldown_deployment")
_TYPES: Final = (_BUDGETS, *_OUTAGES)
"""The types for which the gateway has an alert. The first one that is on chooses the address."""
_SENT: Final = "the gateway alerts at 80 % and 100 % of a budget, and when a provider's breaker opens"


def alert_webhook(general: Table, router: Table) -> dict[str, Any]:
    """The setting `alert_webhook`, or nothing if Slack got no alert that the gateway has."""
    address = _of_proxy(general)
    if router.take("alerting_config"):
        address = _of_router(router, address)
    return {"alert_webhook": address} if address else {}


def _of_proxy(general: Table) -> dict[str, str] | None:
    channels = _names(general.take("alerting"))
    if others := [name for name in channels if name != "slack"]:
        general.note("alerting", f"{_listed(others)} ignored; the gateway sends alerts only in Slack's format")
    if "slack" not in channels:
        for key in ("alert_types", "alert_to_webhook_url"):
            if general.take(key):
                general.note(key, "ignored; alerting does not name slack")
        return None
    types = _types(general)
    if not types:
        general.note("alerting", f"no webhook is set, because alert_types has none of {', '.join(_TYPES)}")
        general.take("alert_to_webhook_url")
        return None
    general.note("alerting", f"{_SENT}, and sends no other alert or report")
    return _address(general, types[0])


def _types(general: Table) -> list[str]:
    """Those of `_TYPES` that are on."""
    given = general.take("alert_types")
    if given is None:
        return list(_TYPES)
    names = _names(given)
    if others := [name for name in names if name not in _TYPES]:
        general.note("alert_types", f"{_listed(others)} ignored; the gateway lacks these alerts")
    types: list[str] = [name for name in _TYPES if name in names]
    if (_BUDGETS in types) != any(name in types for name in _OUTAGES):
        general.note("alert_types", "the gateway sends the alerts of both budgets and outages")
    return types


def _address(general: Table, chosen: str) -> dict[str, str]:
    by_type = general.table("alert_to_webhook_url")
    urls = _names(by_type.get(chosen))
    if any(url not in urls[:1] for each in by_type.values() for url in _names(each)):
        where = f"the first address of {chosen}" if urls else _VARIABLE
        general.note("alert_to_webhook_url", f"the gateway has one webhook, so all alerts go to {where}")
    first = Table(general.source, by_type.places[chosen])
    if urls:
        first[chosen] = urls[0]
    return general.source.secret(first, chosen, "ALERT_WEBHOOK" if urls else _VARIABLE)


def _of_router(router: Table, address: dict[str, str] | None) -> dict[str, str] | None:
    config = router.table("alerting_config")
    if address is not None or not config.get("webhook_url"):
        router.note(
            "alerting_config", "ignored; the gateway has one webhook" if address else "ignored; it has no webhook_url"
        )
        return address
    router.note("alerting_config", f"only webhook_url is carried over; {_SENT}")
    return router.source.secret(config, "webhook_url", "ALERT_WEBHOOK")


def _names(given: Any) -> list[str]:
    """LiteLLM also takes one text in place of a list."""
    if not given:
        return []
    return [str(each) for each in given] if isinstance(given, list) else [str(given)]


def _listed(names: list[str]) -> str:
    return ", ".join(map(shown, names))
