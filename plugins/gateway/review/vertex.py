"""Reviews the providers at Vertex AI. It looks for no default credentials, because that can ask a server."""

from collections.abc import Iterator

from host.api import Remark, without_effect
from plugins.gateway.config.settings import Settings
from plugins.gateway.core.accepted import is_claude
from plugins.gateway.core.vertex import UNSERVED, is_served
from plugins.gateway.providers.google_tokens import NEEDS_EXTRA
from plugins.gateway.providers.names import published_as
from plugins.gateway.review.features import is_installed
from plugins.gateway.review.known_models import KnownModels


def review_vertex(settings: Settings, models: KnownModels) -> Iterator[Remark]:
    """The remarks about the tables `google`, and about models that Vertex AI cannot serve."""
    for name, provider in models.targets.providers.items():
        below = ("providers", name)
        access = provider.vertex
        if access is None:
            if name in settings.providers:
                google = settings.providers[name].google
                yield from without_effect(google, "*", 'unless kind is "vertex"', below=(*below, "google"))
            continue
        if access.needs_token and not (is_installed("google.auth") and is_installed("requests")):
            yield Remark(below, NEEDS_EXTRA, refuses=True)
        for model in sorted(models.configured(name)):
            _, published = published_as(provider, model)
            if not is_served(published):
                yield Remark(below, f"requests for {model} fail: {UNSERVED}")
            elif is_claude(published) and access.key and not access.place.project:
                yield Remark(below, f"requests for {model} fail with an API key — set google.service_account instead")
