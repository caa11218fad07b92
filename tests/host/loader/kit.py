"""A host whose configuration can be reloaded."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import trio
import trio.testing

from host.application import Application, Options
from host.config.loading import load_settings
from host.config.settings import Settings
from host.loader.discovery import find_candidates
from host.testing import engine_sets
from tests.admin import give_token


@asynccontextmanager
async def running(
    config: Path, before: Callable[[Application], None] = lambda application: None, **options: Any
) -> AsyncIterator[Application]:
    """A host for the block that reads `config` anew at each reload; `before` is called before it starts."""
    give_token(config.parent / "data")
    sets = [*engine_sets(), "server.port=0", f"data.dir={config.parent / 'data'}"]
    sets += [f"plugins.{name}.enabled=false" for name in find_candidates(safe_mode=True)[0]]

    def read() -> Settings:
        return load_settings(config, {}, sets)

    application = Application(read(), Options(reload=read, **{"owns_process": False, **options}))
    before(application)
    async with trio.open_nursery() as nursery:
        await nursery.start(application.run)
        try:
            yield application
        finally:
            application.stop()
