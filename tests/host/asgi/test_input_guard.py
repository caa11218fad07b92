"""A router refuses what an operation does not declare, and lets ordinary requests through."""

import httpx
import pytest
import structlog.testing
from pydantic import BaseModel, ConfigDict

from host.api import DeclaredInputs, HostError, Mount, Operation, Router, json_response, operations_of, read_flag
from host.site.openapi import openapi_document
from host.testing import running_host
from tests.host.sign_in.kit import plugin_file

SCHEMAS = {
    "count": {"type": "integer", "minimum": 1},
    "share": {"anyOf": [{"type": "number", "exclusiveMaximum": 1}, {"type": "null"}]},
    "dry": {"type": "boolean"},
    "size": {"type": "integer", "enum": [1, 2]},
    "tag": {"type": "array", "items": {"type": "string", "maxLength": 3}},
}
PARAMETERS = tuple({"name": name, "in": "query", "schema": schema} for name, schema in SCHEMAS.items())
FORM = {"note": {"type": "string"}, "seat-*": {"type": "integer"}, "photo": {"type": "string", "format": "binary"}}
PLUGIN = """
from host.api import *

@hookimpl
def quartet_info():
    return PluginInfo(summary="Acts.")

@hookimpl
def quartet_routes():
    async def listed(request):
        return json_response({})

    @Operation("POST", "/NAME/decorated", "Act", admin=True)
    async def decorated(request):
        return json_response({})

    router = Router(decorated)
    router.add("POST", "/NAME/listed/{rest:path}", listed)
    return [Mount("/NAME", router, (Operation("POST", "/NAME/listed/{name}", "Act"),))]
"""


class Line(BaseModel):
    seat: int


class Order(BaseModel):
    lines: list[Line] = []


class Open(BaseModel):
    model_config = ConfigDict(extra="allow")


class Count(BaseModel):
    model_config = ConfigDict(extra="forbid")

    count: int


@Operation("POST", "/bare", "Takes nothing")
@Operation("POST", "/query", "Takes parameters", parameters=PARAMETERS)
@Operation("GET", "/query", "Reads", parameters=PARAMETERS)
@Operation("POST", "/order", "Takes a model", request=Order)
@Operation("POST", "/open", "Takes any member", request=Open)
@Operation("POST", "/form", "Takes a form", form=FORM)
@Operation("POST", "/file", "Takes a file", raw_body=True)
@Operation("POST", "/hook", "Has its own rules", own_inputs=True)
async def echo(request):
    body = await request.body()
    return json_response({"body": body.decode(), "dry": read_flag(request.query, "dry")})


@Operation("GET", "/count", "Validates its query", parameters=PARAMETERS[:1])
async def count(request):
    return json_response(request.query_as(Count))


@pytest.fixture
async def http():
    transport = httpx.ASGITransport(Router(echo, count, checks_inputs=True))
    async with httpx.AsyncClient(transport=transport, base_url="http://test") as client:
        yield client


@pytest.mark.parametrize(
    ("path", "sent", "said"),
    [
        ("/bare?amount=5", {}, "amount: is unknown in the query; this route takes no parameter and no body"),
        ("/bare?dry_run", {}, "dry_run: is unknown"),
        ("/bare?_method=DELETE", {}, "_method: is unknown"),
        ("/bare", {"json": {"a/b": False}}, "#/a~1b: is unknown"),
        ("/bare", {"json": [1]}, "the body is not read"),
        ("/bare", {"json": 0}, "the body is not read"),
        ("/bare", {"content": b"\xff"}, "the body is not read"),
        ("/bare", {"data": {"amount": "5"}}, "amount: is unknown in the form"),
        ("/query?cont=1", {}, "takes only a query with count, share"),
        ("/query", {"json": {"count": 1}}, "send it in the query"),
        ("/order?lines=1", {"json": {}}, "send it in the JSON body"),
        ("/order", {"json": {"lines": [{"seat": 1, "price": 0}]}}, "#/lines/0/price: is unknown"),
        ("/order", {"json": {"price": "9" * 200_000}}, "#/price: is unknown"),
        ("/form?note=a", {}, "send it as a field of the form"),
        ("/form", {"json": {"note": "a"}}, "send it as a field of the form"),
        ("/form", {"data": {"seat-4": "x"}}, "seat-4: expected a whole number"),
        ("/form", {"data": {"photo": "a.jpg"}}, "photo: expected a file"),
        ("/form", {"files": {"note": b"a"}}, "note: expected text"),
        ("/form", {"files": [("photo", b"a"), ("photo", b"b")]}, "photo: has several files"),
        ("/file?keep=1", {"content": b"a"}, "keep: is unknown"),
    ],
)
async def test_a_changing_route_names_what_it_refuses(http, path, sent, said):
    answer = await http.post(path, **sent)
    assert answer.status_code == 422
    assert said in answer.json()["detail"]


@pytest.mark.parametrize("method", ["GET", "POST"])
@pytest.mark.parametrize(
    "query", ["count=x", "count=0", "count=1&count=2", "share=1", "share=nan", "dry=maybe", "size=3", "tag=a&tag=long"]
)
async def test_every_route_refuses_a_value_that_it_cannot_read(http, method, query):
    answer = await http.request(method, f"/query?{query}")
    assert answer.status_code == 422
    assert answer.json()["errors"][0]["parameter"] == query.partition("=")[0]


@pytest.mark.parametrize(
    ("path", "sent"),
    [
        *[("/bare", {"content": body}) for body in (b"", b"\n", b"{}", b" { } ", b"null", b"[]", b'{"value": null}')],
        ("/bare", {"content": b"{}", "headers": {"content-type": "application/x-www-form-urlencoded"}}),
        ("/bare?_=17&utm_source=mail&fbclid=a&", {}),
        ("/query?count=2&count=2&share=&size=2&tag=a&tag=b", {}),
        ("/order", {"json": {"lines": [{"seat": 1}] * 20_000}}),
        ("/open", {"json": {"any": 1}}),
        ("/form", {"data": {"note": "ü", "seat-4": "2"}}),
        ("/form", {"data": {"note": "a"}, "files": {"photo": b"a"}}),
        ("/file", {"content": b"anything"}),
        ("/hook?any=1", {"json": {"any": 1}}),
    ],
)
async def test_an_ordinary_request_reaches_its_handler_whole(http, path, sent):
    request = http.build_request("POST", path, **sent)
    body = request.read()
    answer = await http.send(request)
    assert answer.json()["body"] == body.decode()


async def test_a_body_in_chunks_is_checked_too(http):
    async def chunks():
        yield b"{"
        yield b'"amount": 5}'

    assert "#/amount" in (await http.post("/bare", content=chunks())).text


async def test_a_reading_route_names_the_parameters_that_it_ignores(http):
    answer = await http.get("/query?team=a&count=1&utm_source=mail&a%0d%0ab=1")
    assert answer.status_code == 200
    assert answer.headers["x-quartet-ignored"] == "team, a%0D%0Ab"
    answer = await http.get("/count?count=1&utm_source=mail&_=17")
    assert answer.json() == {"count": 1}
    assert "x-quartet-ignored" not in answer.headers


@pytest.mark.parametrize(
    "buster",
    ["cb=1", "t=17", "nocache", "_t=a", "uptime_kuma_cachebuster=x9", "1767225600", "x=1767225600123", "x=0.73519246"],
)
async def test_a_route_with_filters_ignores_a_cache_buster_and_says_so(http, buster):
    answer = await http.get(f"/count?count=1&{buster}")
    assert answer.json() == {"count": 1}
    assert answer.headers["x-quartet-ignored"] == buster.partition("=")[0]
    assert (await http.post(f"/query?{buster}")).status_code == 422


@pytest.mark.parametrize("unknown", ["colour=red", "event=7", "cuont=1767225600"])
async def test_a_route_with_filters_refuses_a_filter_that_it_lacks(http, unknown):
    assert (await http.get(f"/count?count=1&{unknown}")).status_code == 422


@pytest.mark.parametrize("path", ["/query?ref=M%FCnchen", "/query?M%FCnchen=1", "/count?count=1&utm_term=M%FCnchen"])
async def test_the_encoding_of_a_parameter_that_nobody_reads_does_not_matter(http, path):
    assert (await http.get(path)).status_code == 200


async def test_a_declared_parameter_in_another_encoding_is_refused_by_name(http):
    answer = await http.get("/query?tag=%FC")
    assert (answer.status_code, "tag is not UTF-8" in answer.text) == (400, True)
    assert (await http.get("/query?tag=%C3%BC")).status_code == 200


@pytest.mark.parametrize(
    ("query", "is_on"),
    [("", False), ("dry", True), ("dry=2", True), ("dry=Yes", True), ("dry=0", False), ("dry=False", False)],
)
async def test_a_switch_means_what_it_says(http, query, is_on):
    assert (await http.get(f"/query?{query}")).json()["dry"] is is_on


def test_a_model_with_an_open_part_must_say_what_it_does_with_unknown_members():
    class Mixed(BaseModel):
        metadata: Open

    with pytest.raises(HostError, match="in Mixed too"):
        DeclaredInputs(Operation("POST", "/mixed", "Mixed", request=Mixed))


def test_the_api_document_describes_a_form():
    document = openapi_document("1", {"shop": [Mount("/", Router(), operations_of(echo))]})
    content = document["paths"]["/form"]["post"]["requestBody"]["content"]
    assert list(content["multipart/form-data"]["schema"]["properties"]) == ["note", "photo"]


async def test_every_plugin_is_checked_and_the_log_names_a_missing_declaration_once(tmp_path):
    plugins = plugin_file(tmp_path, "acts", PLUGIN.replace("NAME", "acts"))
    async with running_host(plugins, data_dir=tmp_path) as host:
        with structlog.testing.capture_logs() as logged:
            for path in ("decorated", "listed/a", "listed/b"):
                assert (await host.http.post(f"/acts/{path}?amount=5")).status_code == 422
                assert (await host.http.post(f"/acts/{path}")).status_code == 200
            assert (await host.http.post("/acts/decorated", json={"note": "secret"})).status_code == 422
            assert (await host.http.post("/acts/decorated", json="a" * 200_000)).status_code == 413
    assert [(each["route"], each["input"]) for each in logged if "route" in each] == [
        ("POST /acts/decorated", "amount"),
        ("POST /acts/listed/{name}", "amount"),
        ("POST /acts/decorated", "#/note"),
        ("POST /acts/decorated", "#"),
    ]
    assert "secret" not in str(logged)
