"""The parts built from one configuration. A reload creates the next generation.

A request stays with the generation that it started in. All generations share connections, the cache, keys, and the
breakers of unchanged targets.
"""

from dataclasses import dataclass

from plugins.gateway.api.endpoints import Api
from plugins.gateway.api.shared_state import SharedState
from plugins.gateway.config.settings import Settings
from plugins.gateway.providers.price_list import INSTALLED, PriceList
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


def generation(
    settings: Settings, shared: SharedState, before: Generation | None = None, price_list: PriceList | None = None
) -> Generation:
    """Put the next generation together. Targets that are the same as before keep their health and their figures."""
    earlier = None if before is None else before.targets
    price_list = price_list or (INSTALLED if earlier is None else earlier.price_list)
    targets = Targets(settings, shared.simulated, earlier, price_list)
    for name, provider in targets.providers.items():
        if provider.supplier is not None and shared.lease_of is not None:
            plugin, region = provider.supplier
            provider.lease = shared.lease_of(plugin, name, region)
    upstreams = Upstreams(shared.transport, settings.clocks, targets, shared.lessons)
    pipeline = Pipeline(settings, upstreams, shared.telemetry)
    api = Api(settings, targets, pipeline, shared)
    if before is not None:
        same = [name for name, provider in before.targets.providers.items() if provider == targets.providers.get(name)]
        shared.lessons.keep_only(same)
        api.delivery.nursery = before.api.delivery.nursery
        has_same_groups = settings.models == before.settings.models and settings.providers == before.settings.providers
        if has_same_groups and settings.standbys.enabled:
            pipeline.standbys = before.pipeline.standbys
    return Generation(settings, targets, pipeline, api)
