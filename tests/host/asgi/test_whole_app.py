"""Apps of frameworks, mounted whole: their lifespan is the plugin's, and they see their own paths."""

from pathlib import Path
from typing import Any

import httpx
import pytest
import trio
from quart import request, url_for
from quart_trio import QuartTrio
from trio.testing import MockClock

from host.api import ClientDisconnected, Receive, Scope, Send, mount_app
from host.runtime.supervisor import PluginState, SupervisedConfig
from host.testing import running_host
from tests.host.fake_plugins import install
from tests.host.http.memory import exchange
from tests.host.supervision import Bench, bench, clock

__all__ = ["bench", "clock"]


def add_app(bench: Bench, app: Any, **options: Any) -> None:
    bench.add("app", routes=lambda ctx: [mount_app("/app", app)], **options)


async def test_lifespan_of_quart_begins_before_and_ends_after_the_routes(bench: Bench, clock: MockClock) -> None:
    app = QuartTrio(__name__)

    @app.before_serving
    async def begin() -> None:
        await trio.sleep(1)
        bench.routes.history.append("app began")

    @app.after_serving
    async def end() -> None:
        bench.routes.history.append("app ended")

    add_app(bench, app)
    await bench.until("app", PluginState.READY)
    await bench.supervisor.stop()
    # The first two claim the paths without opening them.
    assert bench.routes.history == ["open", "closed", "app began", "open", "closed", "drained within 5 s", "app ended"]


async def test_a_crash_in_the_nursery_of_quart_restarts_the_plugin(bench: Bench, clock: MockClock) -> None:
    app = QuartTrio(__name__)
    starts = 0

    async def crash() -> None:
        await trio.sleep(1)
        raise RuntimeError("a background task crashed")

    @app.before_serving
    async def begin() -> None:
        nonlocal starts
        starts += 1
        if starts == 1:
            app.nursery.start_soon(crash)

    add_app(bench, app)
    await bench.until("app", PluginState.BACKOFF)
    assert bench.supervisor.units["app"].reason == "RuntimeError: a background task crashed"
    await bench.until("app", PluginState.READY)
    assert starts == 2


async def test_an_app_that_cannot_start_fails_its_plugin_with_its_reason(bench: Bench, clock: MockClock) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        assert (await receive())["type"] == "lifespan.startup"
        await send({"type": "lifespan.startup.failed", "message": "there is no ink"})
        raise RuntimeError("as Starlette does")

    add_app(bench, app, configured=SupervisedConfig(on_failure="stop"))
    await bench.until("app", PluginState.FAILED)
    assert bench.supervisor.units["app"].reason == "the app did not start: there is no ink"


async def test_an_app_without_a_lifespan_is_served(bench: Bench, clock: MockClock) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        assert scope["type"] == "http"

    add_app(bench, app)
    await bench.until("app", PluginState.READY)


async def test_a_shutdown_that_hangs_is_cancelled(bench: Bench, clock: MockClock) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        await receive()
        await send({"type": "lifespan.startup.complete"})
        await trio.sleep_forever()

    add_app(bench, app)
    await bench.until("app", PluginState.READY)
    with trio.fail_after(60):
        await bench.supervisor.stop()


PLUGIN = """
from host.api import PluginInfo, hookimpl, mount_app
from tests.host.asgi.test_whole_app import build_app

@hookimpl
def quartet_info():
    return PluginInfo("An app.")

@hookimpl
def quartet_routes():
    return [mount_app("/deep/app", build_app())]
"""


def build_app() -> QuartTrio:
    app = QuartTrio(__name__)

    @app.route("/items/<name>", methods=["GET", "POST"])
    async def item(name: str) -> dict[str, Any]:
        return {"name": name, "url": url_for("item", name=name), "form": dict(await request.form)}

    return app


async def test_an_app_is_served_below_its_prefix(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(str(tmp_path))
    install(tmp_path, "whole", PLUGIN)
    async with running_host({"whole": {}}, data_dir=tmp_path) as host:
        answer = await host.http.post("/deep/app/items/ink", data={"colour": "blue"})
        assert answer.json() == {"name": "ink", "url": "/deep/app/items/ink", "form": {"colour": "blue"}}
        assert (await host.http.get("/deep/app?page=2")).next_request.url == httpx.URL(f"{host.url}/deep/app/?page=2")


async def test_requests_see_what_the_lifespan_put_into_the_state(bench: Bench, clock: MockClock) -> None:
    seen: list[Any] = []

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "lifespan":
            scope["state"]["ink"] = "blue"
            await send({"type": "lifespan.startup.complete"})
            await trio.sleep_forever()
        seen.append((scope["root_path"], scope["state"]))

    add_app(bench, app)
    await bench.until("app", PluginState.READY)
    (mount,) = bench.routes.mounted["app"]
    await mount.app({"type": "http", "path": "/app/x"}, None, None)  # type: ignore[union-attr, arg-type]
    assert seen == [("/app", {"ink": "blue"})]


async def test_a_client_that_leaves_before_the_answer_is_no_crash() -> None:
    app = QuartTrio(__name__)
    made = exchange("GET", "/app/slow", chunks=[b""])

    @app.get("/slow")
    async def slow() -> str:
        made.left.set()
        await trio.sleep_forever()

    with pytest.raises(ClientDisconnected):
        await mount_app("/app", app).app(made.scope, made.receive, made.send)
