"""A simulated receiver of Slack's incoming webhooks."""

from contextlib import asynccontextmanager
from dataclasses import dataclass, field

import trio

from tests.plugins.gateway.scripted import Scripted
from tests.waiting import eventually

TOKEN = "T0/B0/the-secret-part"


@dataclass
class Receiver:
    """`refusals` are scripts for the next requests. `taken` has the messages that it has confirmed."""

    url: str = ""
    refusals: list = field(default_factory=list)
    taken: list = field(default_factory=list)
    scripted: Scripted = field(default_factory=Scripted)

    def setting(self, folder):
        (folder / "webhook").write_text(f"{self.url}\n")
        return {"file": str(folder / "webhook")}

    @property
    def fields(self):
        return [message["metadata"]["event_payload"] for message in self.taken]

    async def texts(self, count):
        await eventually(lambda: len(self.taken) >= count)
        return [message["text"] for message in self.taken]

    async def answer(self, asked):
        if self.refusals:
            await self.refusals.pop(0)(asked)
        else:
            self.taken.append(asked.body)
            await asked.whole(200, "ok")


@asynccontextmanager
async def receiving():
    [listener] = await trio.open_tcp_listeners(0, host="127.0.0.1")
    receiver = Receiver(f"http://127.0.0.1:{listener.socket.getsockname()[1]}/services/{TOKEN}")
    receiver.scripted.scripts["services"] = receiver.answer
    async with trio.open_nursery() as nursery:
        nursery.start_soon(trio.serve_listeners, receiver.scripted.serve, [listener])
        yield receiver
        nursery.cancel_scope.cancel()
