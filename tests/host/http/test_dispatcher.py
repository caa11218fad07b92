"""The dispatcher over an engine in memory: routing, isolation, draining, and the counts."""

import asyncio
import json
from pathlib import Path

import pytest
import structlog
import trio
import trio.lowlevel
import trio.testing

from host.asgi import ClientDisconnected, Request, Response, Router, json_response
from host.base.errors import HostError, HttpProblem, ServiceUnavailable
from host.descriptors import Mount, Page, Receive, Scope, Send
from host.http.dispatcher import Dispatcher
from host.http.mounts import _FOUND_CHARS_MAX, _FOUND_MAX, MountTable
from host.http.pages.rendering import Pages
from host.http.server.engine import AnswerAborted
from host.http.server.limits import Limits
from tests.host.http.dispatcher_kit import FOREIGN, Crashes, dispatcher, endless, named, raising
from tests.host.http.memory import Exchange, ask, exchange

# Routing


@pytest.mark.parametrize(
    ("path", "app"),
    [
        ("/api", "api"),
        ("/api/", "api"),
        ("/api/other", "api"),
        ("/apiary", None),
        ("/api/shop", "shop"),
        ("/api/shop/seats/7", "shop"),
        ("/api/shopping", "api"),
        ("/", None),
        ("/other", None),
    ],
)
async def test_the_longest_prefix_of_whole_segments_wins(path: str, app: str | None) -> None:
    got = await ask(dispatcher(Mount("/api", named("api")), Mount("/api/shop", named("shop"))), "GET", path)
    if app is None:
        assert (got.status, got.headers[b"content-type"]) == (404, b"application/problem+json")
    else:
        assert json.loads(got.body) == {"app": app, "owner": "shop"}


async def test_a_mount_at_the_root_gets_the_rest() -> None:
    made = dispatcher(Mount("/", named("root")), Mount("/api", named("api")))
    assert json.loads((await ask(made, "GET", "/any/thing")).body)["app"] == "root"


@pytest.mark.parametrize("path", ["", "api", "/api/", "//", "/a//b", "/a/../b", "/a/{b}", "/a?b", "/a b", "/%41"])
def test_a_malformed_path_is_refused(path: str) -> None:
    with pytest.raises(HostError, match="cannot be mounted"):
        dispatcher(Mount(path, named("x")))


def test_a_clash_is_refused_and_changes_nothing() -> None:
    made = dispatcher(Mount("/api", named("api")))
    with pytest.raises(HostError, match=r"belongs to shop"):
        made.mount("other", [Mount("/mine", named("x")), Mount("/api", named("x"))])
    with pytest.raises(HostError, match="twice"):
        made.mount("other", [Mount("/mine", named("x")), Mount("/mine", named("x"))])
    with pytest.raises(HostError, match="folder of pages"):
        made.mount("other", [Page("/page", "Page", Path())])
    assert made._table.find("/mine") is None


async def test_a_new_mount_replaces_the_owners_old_ones() -> None:
    made = dispatcher(Mount("/old", named("old")))
    assert (await ask(made, "GET", "/old")).status == 200
    made.mount("shop", [Mount("/new", named("new"))])
    assert (await ask(made, "GET", "/old")).status == 404
    assert (await ask(made, "GET", "/new")).status == 200


def test_paths_that_were_looked_up_are_remembered_within_a_bound() -> None:
    table = MountTable(Limits(), None)
    table.mount("shop", [Mount("/api", named("api"))])
    for number in range(3 * _FOUND_MAX):
        found = table.find(f"/api/{number}")
        assert found is not None
        assert found.path == "/api"
        assert table.find("/api/" + "x" * _FOUND_CHARS_MAX + str(number)) is found
        assert table.find(f"/nowhere/{number}") is None
    assert len(table._found) <= _FOUND_MAX
    assert max(map(len, table._found)) <= _FOUND_CHARS_MAX


async def test_pages_and_mounts_live_side_by_side(tmp_path: Path) -> None:
    (tmp_path / "index.html").write_text("page")
    (tmp_path / "page.js").write_text("let a")
    made = Dispatcher(pages=Pages(tmp_path))
    made.mount("shop", [Page("/shop", "Shop", tmp_path), Mount("/shop/api", named("api"))])
    assert (await ask(made, "GET", "/shop")).body == b"page"
    assert (await ask(made, "GET", "/shop/page.js")).status == 200
    assert (await ask(made, "GET", "/shop/api/x")).headers[b"content-type"] == b"application/json"
    with pytest.raises(HostError, match="a mount and a page"):
        made.mount("shop", [Page("/shop", "Shop", tmp_path), Mount("/shop", named("api"))])


async def test_an_unmounted_owner_answers_503_and_a_removed_one_404() -> None:
    made = dispatcher(Mount("/api", named("api")))
    made.mount("other", [Mount("/other", named("other"))])
    made.unmount("shop", retry_after_s=2.5)
    got = await ask(made, "GET", "/api/x")
    assert (got.status, got.headers[b"retry-after"]) == (503, b"3")
    assert json.loads(got.body)["plugin"] == "shop"
    assert (await ask(made, "GET", "/other")).status == 200
    made.mount("shop", [Mount("/api", named("api"))])
    assert (await ask(made, "GET", "/api/x")).status == 200
    made.remove("shop")
    assert (await ask(made, "GET", "/api/x")).status == 404


@pytest.mark.parametrize(
    ("target", "status"),
    [
        ("http://localhost:8000/api/x", 200),
        ("HTTP://LOCALHOST:8000/api/x", 200),
        ("http://evil.example/api/x", 400),
        ("ftp://localhost:8000/api/x", 400),
        ("api/x", 400),
        ("*", 400),
    ],
)
async def test_a_target_in_absolute_form_is_its_path(target: str, status: int) -> None:
    got = await ask(dispatcher(Mount("/api", named("api"))), "GET", target)
    assert got.status == status
    if status == 200:
        assert (got.scope["path"], got.scope["raw_path"]) == ("/api/x", b"/api/x")


async def test_a_lifespan_is_not_served() -> None:
    with pytest.raises(NotImplementedError):
        await dispatcher()({"type": "lifespan"}, endless, endless)  # type: ignore[arg-type]


# Crashes


@pytest.mark.parametrize(
    "error",
    [
        KeyError("x"),
        ExceptionGroup("", [ValueError("a"), ExceptionGroup("", [OSError("b")])]),
        SystemExit(3),
        BaseExceptionGroup("", [SystemExit(3), ValueError("a")]),
        asyncio.CancelledError(),
    ],
)
async def test_a_crash_is_500_logged_once_and_reported(error: BaseException) -> None:
    crashes = Crashes()
    made = dispatcher(Mount("/api", raising(error)), on_crash=crashes.note)
    with structlog.testing.capture_logs() as logs:
        got = await ask(made, "GET", "/api", (b"x-request-id", b"abc"))
    problem = json.loads(got.body)
    assert (got.status, problem["status"], problem["request_id"]) == (500, 500, "abc")
    assert "x" not in problem["detail"].split(), "the fault itself is nobody else's business"
    assert [owner for owner, _ in crashes] == ["shop"]
    [entry] = logs
    assert (entry["log_level"], entry["plugin"], entry["request_id"]) == ("error", "shop", "abc")
    assert made.statistics()["shop"].crashes == 1


@pytest.mark.parametrize(
    ("error", "status"),
    [
        (HttpProblem(409, "taken"), 409),
        (ServiceUnavailable("redis is away"), 503),
        (ExceptionGroup("", [HttpProblem(418)]), 418),
    ],
)
async def test_an_error_on_purpose_is_its_answer_and_no_crash(error: Exception, status: int) -> None:
    crashes = Crashes()
    got = await ask(dispatcher(Mount("/api", raising(error)), on_crash=crashes.note), "GET", "/api")
    assert got.status == status
    assert crashes == []


async def test_a_crash_in_a_begun_answer_ends_it_unfinished() -> None:
    crashes = Crashes()
    for error in (KeyError("x"), HttpProblem(409)):
        made = dispatcher(Mount("/api", raising(error, begun=True)), on_crash=crashes.note)
        sent = exchange("GET", "/api")
        with pytest.raises(AnswerAborted):
            await made(sent.scope, sent.receive, sent.send)
        assert [message["type"] for message in sent.messages] == ["http.response.start"]
    assert len(crashes) == 2


async def test_a_crash_after_the_answer_is_reported_and_spoils_nothing() -> None:
    crashes = Crashes()
    made = dispatcher(Mount("/api", raising(KeyError("x"), begun=True, complete=True)), on_crash=crashes.note)
    assert (await ask(made, "GET", "/api")).body == b"all"
    assert len(crashes) == 1


async def test_an_app_without_an_answer_or_without_its_end_has_crashed_or_is_cut() -> None:
    async def silent(scope: Scope, receive: Receive, send: Send) -> None:
        pass

    async def half(scope: Scope, receive: Receive, send: Send) -> None:
        await send({"type": "http.response.start", "status": 200, "headers": []})

    made = dispatcher(Mount("/silent", silent), Mount("/half", half))
    assert (await ask(made, "GET", "/silent")).status == 500
    with pytest.raises(AnswerAborted):
        await ask(made, "GET", "/half")


@pytest.mark.parametrize("error", [ClientDisconnected("left"), ExceptionGroup("", [ClientDisconnected("left")])])
async def test_a_client_that_left_is_no_crash(error: Exception) -> None:
    crashes = Crashes()
    made = dispatcher(Mount("/api", raising(error)), on_crash=crashes.note)
    with pytest.raises(AnswerAborted), structlog.testing.capture_logs() as logs:
        await ask(made, "GET", "/api")
    assert (crashes, logs) == ([], [])


async def test_a_cancellation_is_never_swallowed() -> None:
    """Not even one that comes in a group with a crash."""

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(trio.sleep_forever)
            try:
                await trio.sleep_forever()
            finally:
                raise ValueError("while being cancelled")

    crashes = Crashes()
    for served in (endless, app):
        made = dispatcher(Mount("/api", served), on_crash=crashes.note)
        with trio.CancelScope() as scope:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(ask, made, "GET", "/api")
                await trio.testing.wait_all_tasks_blocked()
                scope.cancel()
        assert scope.cancelled_caught
        assert made.statistics()["shop"].in_flight == 0
    assert len(crashes) == 1


async def test_a_keyboard_interrupt_that_a_handler_raises_is_its_crash() -> None:
    assert (await ask(dispatcher(Mount("/api", raising(KeyboardInterrupt()))), "GET", "/api")).status == 500


# Drain and counts


async def test_drain_waits_for_requests_under_way(autojump_clock: trio.testing.MockClock) -> None:
    async def slow(scope: Scope, receive: Receive, send: Send) -> None:
        await trio.sleep(3)
        await json_response({}).send(send)

    made = dispatcher(Mount("/api", slow))
    async with trio.open_nursery() as nursery:
        asked = exchange("GET", "/api")
        nursery.start_soon(made, asked.scope, asked.receive, asked.send)
        await trio.testing.wait_all_tasks_blocked()
        assert made.statistics()["shop"].in_flight == 1
        made.unmount("shop")
        await made.drain("shop", 10)
        assert trio.current_time() == pytest.approx(3)
        assert asked.status == 200
    await made.drain("shop", 10)
    assert trio.current_time() == pytest.approx(3)


async def test_drain_cancels_what_does_not_end(autojump_clock: trio.testing.MockClock) -> None:
    async def begun(scope: Scope, receive: Receive, send: Send) -> None:
        await send({"type": "http.response.start", "status": 200, "headers": []})
        await trio.sleep_forever()

    async def socket(scope: Scope, receive: Receive, send: Send) -> None:
        await send({"type": "websocket.accept"})
        await trio.sleep_forever()

    async def stubborn(scope: Scope, receive: Receive, send: Send) -> None:
        with trio.CancelScope(shield=True):
            await trio.sleep(60)
        await json_response({}).send(send)

    made = dispatcher(
        Mount("/endless", endless), Mount("/begun", begun), Mount("/socket", socket), Mount("/stubborn", stubborn)
    )
    made.mount("other", [Mount("/other", endless)])
    asked = {
        path: exchange(method, path)
        for method, path in [
            ("GET", "/endless"),
            ("GET", "/begun"),
            ("WEBSOCKET", "/socket"),
            ("GET", "/stubborn"),
            ("GET", "/other"),
        ]
    }
    aborted: list[str] = []

    async def run(path: str, one: Exchange) -> None:
        try:
            await made(one.scope, one.receive, one.send)
        except AnswerAborted:
            aborted.append(path)

    async with trio.open_nursery() as nursery:
        for path, one in asked.items():
            nursery.start_soon(run, path, one)
        await trio.testing.wait_all_tasks_blocked()
        made.unmount("shop")
        await made.drain("shop", 5)
        assert trio.current_time() == pytest.approx(6)
        assert asked["/endless"].status == 503
        assert aborted == ["/begun"]
        assert asked["/socket"].messages[-1] == {"type": "websocket.close", "code": 1012, "reason": "restarting"}
        assert made.statistics()["other"].in_flight == 1
        nursery.cancel_scope.cancel()


async def test_statistics_count_by_owner() -> None:
    made = dispatcher(Mount("/api", named("api")), Mount("/bad", raising(HttpProblem(404))))
    for path in ("/api", "/api", "/bad", "/nowhere"):
        await ask(made, "GET", path)
    await ask(made, "POST", "/api", FOREIGN)
    counts = made.statistics()
    assert (counts["shop"].requests, counts["shop"].statuses["2xx"], counts["shop"].statuses["4xx"]) == (4, 2, 2)
    assert (counts[""].requests, counts[""].statuses["4xx"]) == (1, 1)
    assert counts["shop"].in_flight == 0


async def test_the_router_says_405_through_the_dispatcher() -> None:
    router = Router()

    @router.get("/api/x")
    async def show(request: Request) -> Response:
        return json_response({"id": request.request_id})

    made = dispatcher(Mount("/api", router))
    got = await ask(made, "DELETE", "/api/x")
    assert (got.status, got.headers[b"allow"]) == (405, b"GET, HEAD, OPTIONS")
    assert json.loads((await ask(made, "GET", "/api/x", (b"x-request-id", b"me"))).body) == {"id": "me"}
