"""The helpers for authors of ASGI apps, driven by an in-memory engine."""

import json
import threading
from typing import Self

import pytest
import trio
import trio.testing
from pydantic import BaseModel, Field, model_validator

from host.asgi import (
    ClientDisconnected,
    Request,
    Response,
    Router,
    empty_response,
    encode_headers,
    json_response,
    parse_json,
    problem_from,
    read_body,
    read_json,
    send_problem,
)
from host.base.errors import HttpProblem, OutcomeUnknown, ServiceUnavailable
from tests.host.asgi_peer import Peer, http_scope


class Stampede(BaseModel):
    buyers: int = Field(ge=1, le=100)
    speed: float = 1.0


# Bodies


async def test_read_body_joins_chunks() -> None:
    assert await read_body(Peer(b"one ", b"two ", b"three").receive, 13) == b"one two three"
    assert await read_body(Peer().receive, 0) == b""


async def test_read_body_over_the_limit_is_413_and_reads_no_further() -> None:
    peer = Peer(b"12345", b"67890", b"never asked for")
    with pytest.raises(HttpProblem) as caught:
        await read_body(peer.receive, 9)
    assert caught.value.status == 413
    assert peer._chunks == [b"never asked for"]


async def test_read_body_of_a_client_that_leaves_is_no_body() -> None:
    with pytest.raises(ClientDisconnected):
        await read_body(Peer(b"half", leaves_early=True).receive, 100)


async def test_read_json_validates() -> None:
    stampede = await read_json(http_scope(), Peer(b'{"buyers"', b": 7}").receive, Stampede)
    assert stampede == Stampede(buyers=7)
    assert await read_json(http_scope(), Peer(b"[1, null]").receive) == [1, None]


@pytest.mark.parametrize("body", [b"", b"{", b"nonsense", b'{"buyers": 1} x', b'{"buyers": "\xff"}', b"[" * 10_000])
@pytest.mark.parametrize("model", [None, Stampede])
def test_parse_json_of_what_is_not_json_is_400(body: bytes, model: type[Stampede] | None) -> None:
    with pytest.raises(HttpProblem) as caught:
        parse_json(body, model)  # type: ignore[call-overload]
    assert caught.value.status == 400


@pytest.mark.parametrize("number", [b"NaN", b"Infinity", b"-Infinity"])
def test_parse_json_refuses_numbers_that_json_does_not_have(number: bytes) -> None:
    with pytest.raises(HttpProblem) as caught:
        parse_json(b'{"buyers": 1, "speed": ' + number + b"}", Stampede)
    assert caught.value.status == 400


def test_parse_json_of_invalid_values_is_422_with_every_fault() -> None:
    with pytest.raises(HttpProblem) as caught:
        parse_json(b'{"buyers": 0, "speed": "fast"}', Stampede)
    assert caught.value.status == 422
    assert [fault["pointer"] for fault in caught.value.body()["errors"]] == ["#/buyers", "#/speed"]
    assert [fault["detail"] for fault in caught.value.body()["errors"]] == ["expected at least 1", "expected a number"]
    assert "and 1 more" in caught.value.detail


# Answers


async def test_a_large_body_is_validated_in_a_thread_of_its_own() -> None:
    threads = []

    class Plan(BaseModel):
        seats: list[int]

        @model_validator(mode="after")
        def note(self) -> Self:
            threads.append(threading.get_ident())
            return self

    for seats in (1, 100_000):
        body = json.dumps({"seats": list(range(seats))}).encode()
        assert len((await read_json({}, Peer(body).receive, Plan)).seats) == seats
    small, large = threads
    assert small == threading.get_ident() != large


def test_an_answer_lists_a_hundred_faults_and_says_how_many_there_are() -> None:
    class Plan(BaseModel):
        seats: list[int]

    with pytest.raises(HttpProblem) as caught:
        parse_json(json.dumps({"seats": ["x"] * 5000}).encode(), Plan)
    assert len(caught.value.body()["errors"]) == 100
    assert "(and 4999 more)" in caught.value.detail


def test_encode_headers_refuses_a_forged_header() -> None:
    assert encode_headers({"Location": "/a"}) == [(b"location", b"/a")]
    for bad in ({"Location": "/a\r\nSet-Cookie: x=1"}, {"X\nY": "1"}, {"": "1"}):
        with pytest.raises(ValueError, match="header"):
            encode_headers(bad)


async def test_json_response_writes_models_and_no_nan() -> None:
    peer = Peer()
    await json_response({"a": Stampede(buyers=1), "b": float("nan")}, 201, {"Location": "/x"}).send(peer.send)
    assert peer.status == 201
    assert peer.body == b'{"a":{"buyers":1,"speed":1.0},"b":null}'
    assert peer.headers[b"content-length"] == b"39"
    assert peer.headers[b"location"] == b"/x"


async def test_empty_response_has_no_content_length() -> None:
    peer = Peer()
    await empty_response().send(peer.send)
    assert peer.messages[0] == {"type": "http.response.start", "status": 204, "headers": []}


async def test_send_problem_is_problem_json() -> None:
    peer = Peer()
    await send_problem(peer.send, HttpProblem(409, "taken", type="sold", headers={"Retry-After": "2"}, seat="A1"))
    assert peer.headers[b"content-type"] == b"application/problem+json"
    assert peer.headers[b"retry-after"] == b"2"
    assert json.loads(peer.body) == {
        "type": "sold",
        "title": "Conflict",
        "status": 409,
        "detail": "taken",
        "seat": "A1",
    }


def test_problem_from_knows_the_errors_of_the_host() -> None:
    unavailable = problem_from(ServiceUnavailable("redis is away"))
    assert unavailable is not None
    assert (unavailable.status, unavailable.headers) == (503, {"Retry-After": "1"})
    unknown = problem_from(OutcomeUnknown("sent"))
    assert unknown is not None
    assert (unknown.status, unknown.type) == (503, "unknown")
    nested = problem_from(ExceptionGroup("", [ExceptionGroup("", [HttpProblem(404)])]))
    assert nested is not None
    assert nested.status == 404
    assert problem_from(ExceptionGroup("", [HttpProblem(404), KeyError("x")])) is None
    assert problem_from(KeyError("x")) is None


# Requests


async def test_request_shows_headers_query_and_body() -> None:
    scope = http_scope(query=b"q=a%20b&q=c&empty=", prefer="respond-async")
    scope["headers"].append((b"prefer", b"wait=1"))
    request = Request(scope, Peer(b"body").receive, Peer().send, {"id": "7"})
    assert request.headers == {"prefer": "respond-async, wait=1"}
    assert request.query == {"q": "c", "empty": ""}
    assert (request.params["id"], request.client, request.request_id) == ("7", "10.0.0.9", "")
    assert [await request.body(), await request.body()] == [b"body", b"body"]


@pytest.mark.parametrize("query", [b"&".join([b"a=1"] * 101), b"a=%ff"])
def test_request_query_that_cannot_be_read_is_400(query: bytes) -> None:
    with pytest.raises(HttpProblem) as caught:
        Request(http_scope(query=query), Peer().receive, Peer().send).query.get("a")
    assert caught.value.status == 400


def test_request_query_as_model_is_422() -> None:
    request = Request(http_scope(query=b"buyers=many"), Peer().receive, Peer().send)
    with pytest.raises(HttpProblem) as caught:
        request.query_as(Stampede)
    assert caught.value.extra["errors"][0]["parameter"] == "buyers"


# Routes


@pytest.fixture
def router() -> Router:
    router = Router()

    async def echo(request: Request) -> Response:
        return json_response(dict(request.params) | {"method": request.method})

    for method, template in [
        ("GET", "/runs"),
        ("POST", "/runs"),
        ("GET", "/runs/{run_id}"),
        ("GET", "/runs/latest"),
        ("GET", "/runs/{run_id}/events"),
        ("GET", "/files/{rest:path}"),
        ("DELETE", "/a/{x}/b/{y}"),
    ]:
        router.add(method, template, echo)
    return router


async def ask(app: Router, method: str, path: str) -> Peer:
    peer = Peer()
    await app(http_scope(method, path), peer.receive, peer.send)
    return peer


@pytest.mark.parametrize(
    ("method", "path", "params"),
    [
        ("GET", "/runs", {}),
        ("GET", "/runs/17", {"run_id": "17"}),
        ("GET", "/runs/latest", {}),
        ("GET", "/runs/latest/events", {"run_id": "latest"}),
        ("GET", "/files/a/b.css", {"rest": "a/b.css"}),
        ("DELETE", "/a/1/b/2", {"x": "1", "y": "2"}),
    ],
)
async def test_router_finds_the_route(router: Router, method: str, path: str, params: dict[str, str]) -> None:
    peer = await ask(router, method, path)
    assert json.loads(peer.body) == params | {"method": method}


@pytest.mark.parametrize("path", ["/", "/run", "/runs/", "/runs/1/", "/runs/1/x", "/runs//events", "/a/1/b"])
async def test_router_unknown_path_is_404(router: Router, path: str) -> None:
    assert (await ask(router, "GET", path)).status == 404


async def test_router_wrong_method_is_405_with_allow(router: Router) -> None:
    peer = await ask(router, "PUT", "/runs")
    assert peer.status == 405
    assert peer.headers[b"allow"] == b"GET, HEAD, OPTIONS, POST"
    assert (await ask(router, "OPTIONS", "/runs")).status == 204


@pytest.mark.slow
async def test_router_says_that_a_handshake_has_lost_its_upgrade(router: Router) -> None:
    async def talk(request: Request) -> None: ...

    router.add("WEBSOCKET", "/socket", talk)
    peer = await ask(router, "GET", "/socket")
    assert peer.status == 405
    assert "let the proxy pass on the header Upgrade" in json.loads(peer.body)["detail"]


async def test_router_answers_head_like_get_without_the_body(router: Router) -> None:
    get, head = await ask(router, "GET", "/runs/latest"), await ask(router, "HEAD", "/runs/latest")
    assert (head.status, head.body) == (200, b"")
    assert len(head.headers[b"content-length"]) == len(get.headers[b"content-length"])


@pytest.mark.parametrize("template", ["runs", "/a/{}", "/a/{x", "/{x:path}/b", "/{x:int}", "/a{b}", "/{other}/b"])
def test_router_refuses_a_malformed_template(router: Router, template: str) -> None:
    router.add("GET", "/{name}", lambda request: None)  # type: ignore[arg-type, return-value]
    with pytest.raises(ValueError, match="/"):
        router.add("GET", template, lambda request: None)  # type: ignore[arg-type, return-value]


def test_router_refuses_the_same_route_twice(router: Router) -> None:
    with pytest.raises(ValueError, match="twice"):
        router.add("GET", "/runs", lambda request: None)  # type: ignore[arg-type, return-value]


@pytest.mark.parametrize(
    ("error", "status"), [(HttpProblem(409), 409), (ServiceUnavailable("x"), 503), (OutcomeUnknown("x"), 503)]
)
async def test_router_answers_what_a_handler_raises_on_purpose(error: Exception, status: int) -> None:
    router = Router()

    @router.post("/x")
    async def fail(request: Request) -> Response:
        raise error

    assert (await ask(router, "POST", "/x")).status == status


async def test_router_passes_on_what_it_does_not_know_or_can_no_longer_answer() -> None:
    router = Router()

    @router.get("/crash")
    async def crash(request: Request) -> Response:
        raise KeyError("x")

    @router.get("/late")
    async def late(request: Request) -> None:
        await request.send({"type": "http.response.start", "status": 200, "headers": []})
        raise HttpProblem(409)

    with pytest.raises(KeyError):
        await ask(router, "GET", "/crash")
    with pytest.raises(HttpProblem):
        await ask(router, "GET", "/late")


async def test_router_refuses_an_unknown_websocket(router: Router) -> None:
    peer = Peer()
    await router({"type": "websocket", "path": "/runs", "headers": []}, peer.receive, peer.send)
    assert peer.messages == [{"type": "websocket.close", "code": 1000}]


async def test_request_gives_its_body_as_often_and_in_whichever_form_it_is_asked_for() -> None:
    request = Request(http_scope(), Peer(b'{"a": 1}').receive, Peer().send)
    with trio.fail_after(5):
        assert await request.body() == b'{"a": 1}'
        assert await request.json() == {"a": 1}
        assert await request.json() == {"a": 1}
