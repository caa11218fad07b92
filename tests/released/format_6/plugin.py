"""A plugin for 0.2.0. It handles FrontRow's events, or fails at them. It also names a request's person, unchecked."""

from host.api import Mount, Person, PluginInfo, Router, hookimpl, json_response
from plugins.frontrow.extension import FrontRow


@hookimpl
def quartet_info():
    return PluginInfo(summary="A sample.", requires_api="1.6", requires=("frontrow",), workers="every")


@hookimpl
def quartet_person():
    async def find(request):
        name = request.headers.get("x-sample-person")
        return Person(name.lower(), name, ("cn=crew,dc=example",)) if name else None

    return find


@hookimpl
def quartet_routes(ctx):
    router = Router()

    @router.post("/api/sample/deliveries")
    async def deliver(request):
        handled = []

        async def handle(event):
            if event.booking_id == request.query.get("failing"):
                raise ValueError("the sample's printer is jammed")
            handled.append([event.booking_id, event.kind])

        with ctx.borrow("frontrow", FrontRow) as frontrow:
            await frontrow.subscribe(ctx.name)
            await frontrow.deliver_events(ctx.name, handle)
        return json_response(handled)

    return [Mount("/api/sample", router)]
