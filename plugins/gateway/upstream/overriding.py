"""Finds the overrides that apply to a call at one target."""

from typing import Any

from plugins.gateway.core.counting import COUNTED
from plugins.gateway.core.destination import Destination
from plugins.gateway.core.dialects.relayed import CONTENT_TYPE
from plugins.gateway.core.overrides import Overrides
from plugins.gateway.providers.targets import Target
from plugins.gateway.upstream.calls import RELAYED, Call


def overrides_of(call: Call, target: Target) -> Overrides | None:
    """None if the target has no overrides. Forms and token counts have none."""
    overrides = call.route.overrides.get(target.name) if call.route.overrides else None
    if overrides is None or call.endpoint in COUNTED or (call.endpoint in RELAYED and CONTENT_TYPE in call.body):
        return None
    return overrides.at(Destination(target.dialect, *target.published))


def overridden_body(call: Call, target: Target) -> dict[str, Any]:
    """The client's request as it goes to a target: `call.body` itself if the target has no overrides."""
    overrides = overrides_of(call, target) if call.route.overrides else None
    return call.body if overrides is None else overrides.of_client(call.endpoint, call.body)


def overridden_names(call: Call, target: Target, body: dict[str, Any]) -> tuple[str, ...]:
    """The names of the client's values that the target does not get. `body` is the `overridden_body`."""
    overrides = overrides_of(call, target)
    return () if overrides is None else overrides.changed_in(call.body, body)
