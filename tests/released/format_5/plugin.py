"""A plugin for 0.1.4. It reads FrontRow's events, writes on a board, and has a singleton task."""

from dataclasses import asdict

import trio

from host.api import Mount, PluginInfo, Router, Task, hookimpl, json_response
from plugins.frontrow.extension import FrontRow
from plugins.liveboard.extension import Boards


@hookimpl
def quartet_info():
    return PluginInfo(
        summary="A sample.", requires_api="1.5", requires=("frontrow", "liveboard"), services=frozenset({"postgres"})
    )


@hookimpl
def quartet_routes(ctx):
    router = Router()

    @router.post("/api/sample/events/{count}")
    async def acknowledge(request):
        with ctx.borrow("frontrow", FrontRow) as frontrow:
            await frontrow.subscribe(ctx.name)
            if count := int(request.params["count"]):
                await frontrow.acknowledge(ctx.name, *await frontrow.read_events(ctx.name, count))
        return json_response({})

    @router.get("/api/sample/events/{count}")
    async def unread(request):
        with ctx.borrow("frontrow", FrontRow) as frontrow:
            events = await frontrow.read_events(ctx.name, int(request.params["count"]))
        return json_response([{"id": each.id, "kind": each.kind, "data": dict(each.data)} for each in events])

    @router.post("/api/sample/boards/{room}")
    async def write(request):
        with ctx.borrow("liveboard", Boards) as boards:
            async with boards.open(request.params["room"], author="Sample") as board:
                note = await board.add("note", text="From a plugin", x=900, y=600)
                await board.change(note, text="Changed by a plugin", fill="#cfe8ff")
        return json_response({})

    @router.get("/api/sample/boards/{room}")
    async def notes(request):
        with ctx.borrow("liveboard", Boards) as boards:
            async with boards.open(request.params["room"], author="Sample") as board:
                return json_response([asdict(each) for each in await board.read() if each.kind == "note"])

    return [Mount("/api/sample", router)]


@hookimpl
def quartet_tasks():
    return [Task("alone", trio.sleep_forever, singleton=True)]
