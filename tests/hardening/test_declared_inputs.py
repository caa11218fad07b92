"""Walks every route of the site and of a Raft node with inputs that it does not know or cannot read.

The walk learns the routes as routers and Quart receive them. So it also finds a route that declares nothing.
"""

import re

from host.testing import running_host
from tests.hardening.conftest import PLUGINS
from tests.hardening.kit import Route, enter_office
from tests.plugins.frontrow.office.app.visitor import OFFICE
from tests.plugins.raft.process.nodes import nodes_in

CHANGING = {"POST", "PUT", "PATCH", "DELETE"}
UNKNOWN = "never_heard_of"


# These keep the rules of OpenAI's API, of MCP and of payment providers. A starting node answers everything with 503.
OWN_RULES = re.compile(r"/v1/|/mcp$|/api/frontrow/payments/|/\{rest:path\}$")
# Their bodies are files, or OpenAI's chat requests.
OWN_BODIES = {
    "POST /api/gateway/demo/chat/completions",
    "PUT /api/gateway/prices",
    "POST /api/liveboard/pdf/{room}",
    "POST /api/liveboard/rooms/{room}/images",
    "POST /api/raft/replays",
    "POST /frontrow/door/api/codes",
    f"POST {OFFICE}/plans/read",
}
PLAN_BODIES = re.compile(f"{OFFICE}/plans")
# Without these members, the route cannot choose the model that names the unknown one.
NEEDED_MEMBERS = {"POST /api/raft/actions": {"action": "heal"}}


def changing(routes):
    return sorted(each for each in routes if each.method in CHANGING and not OWN_RULES.match(each.template))


def attempts(route):
    """The ways to give a route an unknown input, as arguments of httpx."""
    ways = {"parameter": {"params": {UNKNOWN: "5"}}}
    if str(route) in OWN_BODIES:
        return ways
    ways["member"] = {"json": {**NEEDED_MEMBERS.get(str(route), {}), UNKNOWN: 5}}
    if route.template.startswith(OFFICE) and not PLAN_BODIES.match(route.template):
        ways["field"] = {"data": {UNKNOWN: "5"}}
        ways["file"] = {"files": {UNKNOWN: ("five.txt", b"5")}}
    return ways


async def not_refused(http, route, url):
    missed = []
    for way, arguments in attempts(route).items():
        answer = await http.request(route.method, url, **arguments)
        if answer.status_code != 422 or UNKNOWN not in answer.text:
            missed.append(f"{route} answers an unknown {way} with {answer.status_code}")
    return missed


async def unreadable_values_that_pass(http, document, values):
    missed = []
    for template, operations in document["paths"].items():
        for method, operation in operations.items():
            route = Route(template, method.upper())
            for parameter in operation.get("parameters", ()):
                schema = parameter["schema"]
                is_any_text = schema.get("type") == "string" and not {"enum", "pattern"} & set(schema)
                if parameter["in"] != "query" or is_any_text or OWN_RULES.match(template):
                    continue
                answer = await http.request(method, route.path(values), params={parameter["name"]: "banana"})
                if answer.status_code != 422 or parameter["name"] not in answer.text:
                    missed.append(f"{route} answers an unreadable {parameter['name']} with {answer.status_code}")
    return missed


async def test_every_route_of_the_site_refuses_by_name_what_it_would_drop(routes, postgres_url, redis_url, tmp_path):
    async with running_host(PLUGINS, postgres_url=postgres_url, redis_url=redis_url, data_dir=tmp_path) as host:
        http = host.http
        await enter_office(http)
        room = (await http.post("/api/liveboard/rooms", json={})).json()
        http.headers["x-liveboard-key"] = room["owner_key"]
        rule = (await http.get("/api/raft/rules")).json()[0]["name"]
        provider = (await http.post("/api/gateway/heal")).json()["healed"][0]
        values = {"{room}": room["room"], "rules/{name}": f"rules/{rule}", "{name}": provider}
        document = (await http.get("/openapi.json")).json()
        missed = await unreadable_values_that_pass(http, document, values)
        for path in ("/gateway/requests", "/api/gateway/spend", "/api/frontrow/events"):
            assert (await http.get(f"{path}?utm_source=mail&_=17")).status_code == 200
        walked = changing(routes)
        # If one of these acts, the others must not hide behind a missing board or session.
        walked.sort(key=lambda route: route.method == "DELETE" or route.template.endswith(("/sign-out", "-link")))
        for route in walked:
            missed += await not_refused(http, route, route.path(values))
    assert missed == []
    assert {str(route) for route in walked} > OWN_BODIES
    documented = [Route(path, method.upper()) for path, item in document["paths"].items() for method in item]
    as_documented = {Route(route.template.replace(":path}", "}"), route.method) for route in walked}
    outside_routers = set(changing(documented)) - as_documented
    assert {route.template.split("/")[1] for route in outside_routers} == {"v2", "openai"}


async def test_every_route_of_a_raft_node_refuses_by_name_what_it_would_drop(routes, tmp_path):
    async with nodes_in(tmp_path, 1) as nodes:
        await nodes.start(1)
        await nodes.put(1, "1", "kept")
        url = nodes.processes[1].http_url
        missed = []
        for route in changing(routes):
            missed += await not_refused(nodes.client, route, url + route.path({}))
        assert missed == []
        assert Route("/members/{id}", "DELETE") in routes
        assert await nodes.get(1, "1") == "kept"
        for path in ("/kv/1?stale=banana", "/kv?stale=banana", "/kv/1?stale=1&node=2"):
            assert (await nodes.client.get(url + path)).status_code == 422
        status, _ = await nodes.insist(1, "DELETE", "/kv/1?_=17&utm_source=mail", {})
        assert status == 200


async def test_a_read_with_stale_false_still_needs_a_majority(tmp_path):
    async with nodes_in(tmp_path, 2) as nodes:
        await nodes.start(1, 2, timeout_s=0.3)
        await nodes.put(1, "key", "value")
        assert await nodes.get(1, "key") == "value"
        await nodes.stop(2)
        for path in ("/kv/key", "/kv"):
            for value, expected in {"true": 200, "1": 200, "false": 503, "": 503}.items():
                status, _ = await nodes.ask(1, "GET", f"{path}?stale={value}")
                assert status == expected, (path, value)
