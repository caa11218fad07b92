"""What one configuration makes: names, routes and the ways of requests. A reload makes the next generation.

Requests stay with the generation that they began with, to their last token, while new ones begin with the next; both
use what lasts as long as the plugin's run: connections, breakers of targets that are still the same, cache, keys.
"""

from dataclasses import dataclass

from plugins.gateway.api.endpoints import Api
from plugins.gateway.api.shared_state import SharedState
from plugins.gateway.config.settings import Settings
from plugins.gateway.providers.targets import Targets
from plugins.gateway.upstream.attempt import Upstreams
from plugins.gateway.upstream.pipeline import Pipeline


@dataclass(frozen=True, slots=True)
class Generation:
    """One configuration at work."""

    settings: Settings
    targets: Targets
    pipeline: Pipeline
    api: Api


def generation(settings: Settings, shared: SharedState, before: Generation | None = None) -> Generation:
    """Put the next generation together. Targets that are the same as before keep their health and their figures."""
    targets = Targets(settings, shared.simulated, before=before.targets if before is not None else None)
    pipeline = Pipeline(settings, Upstreams(shared.transport, settings.clocks), shared.telemetry)
    api = Api(settings, targets, pipeline, shared)
    if before is not None:
        api.delivery.nursery = before.api.delivery.nursery
    return Generation(settings, targets, pipeline, api)
