"""One declaration on a handler gives both its route and its description."""

from collections.abc import Iterable

import httpx
import pytest

from host.api import Operation, Request, Response, Router, operations_of, routes_of, text_response


class Stations:
    def __init__(self, name: str) -> None:
        self._name = name

    @Operation("GET", "/stations", "List the stations", responses={200: "Stations"})
    async def all(self, request: Request) -> Response:
        return text_response(self._name)

    @Operation("PUT", "/stations/{id}/on", "Switch on", admin=True)
    @Operation("DELETE", "/stations/{id}/on", "Switch off", admin=True)
    async def switch(self, request: Request) -> Response:
        return text_response(f"{request.method} {request.params['id']}")

    @staticmethod
    @Operation("GET", "/stations.csv", "Export the stations")
    async def export(request: Request) -> Response:
        return text_response("csv")

    @property
    def not_open_yet(self) -> str:
        raise AssertionError("a search for routes must not evaluate properties")


@Operation("GET", "/ping", "Answer")
async def ping(request: Request) -> Response:
    return text_response("pong")


async def ask(router: Router, method: str, path: str) -> str:
    async with httpx.AsyncClient(transport=httpx.ASGITransport(router), base_url="http://test") as client:
        answer = await client.request(method, path)
    return answer.text if answer.is_success else str(answer.status_code)


def summaries(operations: Iterable[Operation]) -> list[str]:
    return [operation.summary for operation in operations]


async def test_a_router_serves_the_declared_routes_of_objects_and_functions() -> None:
    router = Router(Stations("north"), ping)
    assert await ask(router, "GET", "/stations") == "north"
    assert await ask(router, "PUT", "/stations/7/on") == "PUT 7"
    assert await ask(router, "DELETE", "/stations/7/on") == "DELETE 7"
    assert await ask(router, "GET", "/stations.csv") == "csv"
    assert await ask(router, "GET", "/ping") == "pong"
    assert await ask(router, "POST", "/ping") == "405"


def test_a_class_gives_its_operations_in_the_order_of_definition() -> None:
    operations = operations_of(Stations, ping)
    assert summaries(operations) == ["List the stations", "Switch on", "Switch off", "Export the stations", "Answer"]
    assert operations[0] == Operation("GET", "/stations", "List the stations", responses={200: "Stations"})
    assert operations_of(Stations("north"), ping) == operations
    assert operations_of(Stations.switch) == operations_of(Stations("north").switch) == operations[1:3]


async def test_a_prefix_applies_to_routes_and_descriptions() -> None:
    router = Router()
    router.include(Stations("north"), prefix="/north")
    router.include(Stations("south"), prefix="/south")
    assert await ask(router, "GET", "/south/stations") == "south"
    assert await ask(router, "GET", "/stations") == "404"
    assert operations_of(Stations, prefix="/north")[0].path == "/north/stations"


def test_below_and_without_select_by_whole_segments() -> None:
    assert summaries(operations_of(Stations, below="/stations")) == ["List the stations", "Switch on", "Switch off"]
    assert summaries(operations_of(Stations, ping, without=["/stations", "/ping"])) == ["Export the stations"]


async def test_an_overriding_method_keeps_its_routes_unless_it_declares_others() -> None:
    class Changed(Stations):
        async def all(self, request: Request) -> Response:
            return text_response("none")

        @Operation("POST", "/switch", "Switch all")
        async def switch(self, request: Request) -> Response:
            return text_response("all")

    router = Router(Changed("north"))
    assert await ask(router, "GET", "/stations") == "none"
    assert await ask(router, "POST", "/switch") == "all"
    assert await ask(router, "PUT", "/stations/7/on") == "404"


def test_routes_of_pairs_each_operation_with_its_bound_handler() -> None:
    stations = Stations("north")
    handlers = [handler for _, handler in routes_of(stations)]
    assert handlers == [stations.all, stations.switch, stations.switch, stations.export]


@pytest.mark.parametrize("source", [object(), ask])
def test_a_source_without_routes_is_refused(source: object) -> None:
    with pytest.raises(ValueError, match="declares no route"):
        Router(source)


def test_a_router_refuses_a_class() -> None:
    with pytest.raises(AssertionError, match="not their classes"):
        Router(Stations)
