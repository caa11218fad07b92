"""Refuses `*` in the names that the gateway compares letter by letter. Such a name would match nothing."""

from collections.abc import Iterable, Iterator

from host.api import Remark
from plugins.gateway.config.settings import Settings


def review_wildcards(settings: Settings) -> Iterator[Remark]:
    """The remarks about all such names, apart from the groups of teams, which `review_limits` has."""
    for name in settings.prices:
        yield from refuse_wildcards([name], ("prices", name))
    yield from refuse_wildcards(settings.free_counts, ("free_counts",))
    for name, key in settings.virtual_keys.items():
        yield from refuse_wildcards([key.team], ("virtual_keys", name, "team"))
    for name, required in settings.filters.items():
        for field in ("keys", "teams", "except_keys"):
            yield from refuse_wildcards(getattr(required, field), ("filters", name, field))
    for name, provider in settings.providers.items():
        if provider.enabled:
            yield from refuse_wildcards(provider.models, ("providers", name, "models"))
            yield from refuse_wildcards(provider.deployments, ("providers", name, "deployments"))
    for name, group in settings.models.items():
        targets = [target.model for target in group.targets]
        yield from refuse_wildcards([name, *targets, group.shadow], ("models", name))


def refuse_wildcards(names: Iterable[str], key: tuple[str, ...]) -> Iterator[Remark]:
    for name in names:
        if "*" in name:
            yield Remark(key, f'the * in "{name}" is no wildcard here — write each name in full', refuses=True)
