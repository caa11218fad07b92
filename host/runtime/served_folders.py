"""Refuses to serve a folder that holds the configuration, a secret or the data folder."""

import os
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any

from host.base.errors import HostError
from host.config.settings import Settings
from host.descriptors import Mount, Page


def refuse_private_folders(routes: Iterable[Mount | Page], settings: Settings) -> None:
    """Raise `HostError` if a route serves a folder with a private file in it, at any depth and through any link."""
    sections = [section for section in settings.plugins.values() if isinstance(section, Mapping)]
    values = [settings.model_dump(mode="json"), *(list(section.values()) for section in sections)]
    private = [Path(path) for path in (settings.path, *_secret_files(values), settings.data.dir) if path]
    for route in routes:
        for folder in [route.folder] if isinstance(route, Page) else _static_folders(route.app):
            for path in private:
                if Path(os.path.realpath(os.path.expanduser(path))).is_relative_to(os.path.realpath(folder)):
                    remedy = "move the public files into a folder of their own"
                    raise HostError(f"{route.path} would publish the folder {folder}, which holds {path} — {remedy}")


def _secret_files(value: object) -> Iterator[str]:
    """The file of each reference to a secret, and each TLS key."""
    if isinstance(value, Mapping):
        if isinstance(file := value.get("file" if len(value) == 1 else "keyfile"), str):
            yield file
        value = list(value.values())
    for inner in value if isinstance(value, list) else ():
        yield from _secret_files(inner)


def _static_folders(app: Any) -> Iterator[str]:
    """The folders of Starlette's `StaticFiles` and Quart's static folder, also inside other apps and middleware."""
    yield from filter(None, [*getattr(app, "all_directories", ()), getattr(app, "static_folder", None)])
    routes = getattr(app, "routes", None)
    for inner in routes if routes and isinstance(routes, list) else filter(None, [getattr(app, "app", None)]):
        yield from _static_folders(inner)
