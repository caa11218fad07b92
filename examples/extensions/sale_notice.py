"""Posts a notice of each sale to a chat's incoming webhook, from one of all hosts.

[plugins.sale_notice]
file = "sale_notice.py"
url = { env = "CHAT_WEBHOOK_URL" }
"""

import httpx
import trio
from pydantic import BaseModel

from host.api import PluginContext, PluginInfo, Secret, ServiceUnavailable, SideJob, Task, hookimpl, run_polling
from plugins.frontrow.extension import Event, FrontRow

BATCH_MAX = 20


class Settings(BaseModel, extra="forbid"):
    url: Secret


class Notices:
    def __init__(self, ctx: PluginContext) -> None:
        self.ctx = ctx

    async def subscribe(self, *, task_status: trio.TaskStatus[None]) -> None:
        """The plugin is ready once FrontRow keeps events for it."""
        with self.ctx.borrow("frontrow", FrontRow) as frontrow:
            await frontrow.subscribe(self.ctx.name)
        task_status.started()

    async def run(self) -> None:
        await run_polling(self.send_some, 0.5, SideJob(self.ctx.log, "notices of sales wait"), BATCH_MAX)

    async def send_some(self) -> int:
        with self.ctx.borrow("frontrow", FrontRow) as frontrow:
            return await frontrow.deliver_events(self.ctx.name, self.handle, BATCH_MAX)

    async def handle(self, event: Event) -> None:
        """After an error or a crash, the event comes again, and its notice has the same key."""
        if event.kind == "booking.confirmed":
            await self.post(event, f"Sold: tickets for {event.event_name}")
        elif event.kind == "event.lost":
            await self.post(event, "An event was deleted unread. A sale may be missing here.")

    async def post(self, event: Event, text: str) -> None:
        url = self.ctx.config.url.reveal()
        try:
            answer = await self.ctx.http.post(url, json={"text": text}, headers={"idempotency-key": event.id})
        except httpx.HTTPError as error:
            raise ServiceUnavailable(f"the chat does not answer: {type(error).__name__}") from error
        if not answer.is_success:
            raise ServiceUnavailable(f"the chat answered {answer.status_code}")


@hookimpl
def quartet_info() -> PluginInfo:
    return PluginInfo(
        summary="Posts a notice of each sale.",
        requires_api="1.6",
        requires=("frontrow",),
        services=frozenset({"postgres", "http"}),
        config=Settings,
        workers="every",
    )


@hookimpl
def quartet_tasks(ctx: PluginContext) -> list[Task]:
    notices = Notices(ctx)
    return [Task("subscribe", notices.subscribe, restart="transient"), Task("notices", notices.run, singleton=True)]
