"""Finds the gateway's settings that have no effect, name nothing, or contradict each other or the stored data.

The host calls `review_settings` for `check-config`, a start, a reload and `doctor`. It reads the environment and the
plugin's folder. It must not ask a provider or a database, so it knows only the models of the configuration and the
price lists.
"""

from collections.abc import Iterator

from host.api import Remark, Surroundings
from plugins.gateway.config.settings import Settings
from plugins.gateway.review.accounts import review_accounts, review_bare_keys
from plugins.gateway.review.bedrock import review_bedrock
from plugins.gateway.review.features import review_features
from plugins.gateway.review.known_models import KnownModels
from plugins.gateway.review.lost_groups import review_lost_groups
from plugins.gateway.review.price_lists import ReviewedLists
from plugins.gateway.review.prices import review_prices
from plugins.gateway.review.routing import review_routing
from plugins.gateway.review.storage import review_storage
from plugins.gateway.review.vertex import review_vertex
from plugins.gateway.review.wildcards import review_wildcards
from plugins.gateway.stored_summary import read_summary


def review_settings(settings: Settings, around: Surroundings) -> Iterator[Remark]:
    """All remarks about `[plugins.gateway]`."""
    stored = read_summary(around.shared_dir)
    yield from review_storage(settings, around, stored)
    yield from review_wildcards(settings)
    yield from review_bare_keys(settings, around)
    yield from review_features(settings, around)
    lists = ReviewedLists(settings, around.shared_dir)
    yield from lists.remarks
    models = KnownModels(settings, lists.price_list)
    yield from review_accounts(settings, models, stored)
    yield from review_lost_groups(settings, stored)
    yield from review_routing(settings, models, around)
    yield from review_vertex(settings, models)
    yield from review_bedrock(settings, models)
    yield from review_prices(settings, models)
