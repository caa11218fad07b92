"""Finds the routes that a longer path of another plugin takes away."""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from host.asgi.admin_routes import reaches
from host.descriptors import Mount, Page


class Shadow(NamedTuple):
    """`plugin` has `path`, and so gets requests that are meant for the `routes` of `other`."""

    plugin: str
    path: str
    other: str
    routes: str

    def __str__(self) -> str:
        return f"{self.plugin} has {self.path}, which shadows {self.routes} of {self.other} — choose another path"


def find_shadows(owners: Mapping[str, str], routes: Mapping[str, Sequence[Mount | Page]]) -> Iterator[Shadow]:
    """`owners` has the owner of each mounted path, and `routes` the routes of each owner."""
    for path, plugin in owners.items():
        above = max((each for each in owners if path.startswith(f"{each}/")), key=len, default=None)
        if above is None or (other := owners[above]) == plugin:
            continue
        mounts = [route for route in routes[other] if isinstance(route, Mount)]
        declared = [(each.method, each.path) for mount in mounts for each in mount.operations]
        declared += [("GET", route.path) for route in routes[other] if isinstance(route, Page)]
        if hidden := [f"{method} {template}" for method, template in declared if reaches(template, path)]:
            yield Shadow(plugin, path, other, ", ".join(hidden))
        elif not any(reaches(template, above) for _, template in declared):
            # An app that declares no operations may serve any path below its own.
            yield Shadow(plugin, path, other, f"a part of {above}")
