"""A watcher of the live map."""

import json

import trio

from tests.waiting import eventually


class Watcher:
    """A client of the stream: collects events and knows what the map is by them."""

    def __init__(self, address="203.0.113.1"):
        self.address = address
        self.events, self.letters, self.areas, self.text = [], [], {}, ""
        self.gone = trio.Event()
        self.is_slow, self.waits, self.reads_on = False, 0, trio.Event()

    async def run(self, shop, last_seen="", *, task_status=trio.TASK_STATUS_IGNORED):
        headers = [(b"last-event-id", last_seen.encode())] if last_seen else []
        path = f"/api/frontrow/events/{shop.event_id}/changes"
        scope = {"type": "http", "method": "GET", "path": path, "headers": headers, "query_string": b""}
        scope["client"] = (self.address, 1)

        async def receive():
            await self.gone.wait()
            return {"type": "http.disconnect"}

        async def send(message):
            self.waits += 1
            message["quartet.send_now"] = send_now
            if not send_now(message.get("body", b"")):
                await self.reads_on.wait()

        def send_now(body):
            self.text += body.decode()
            *whole, self.text = self.text.split("\n\n")
            for block in whole:
                self.take(dict(line.partition(": ")[::2] for line in block.split("\n")))
            return not self.is_slow

        task_status.started()
        await shop.front_row.router(scope, receive, send)

    def take(self, fields):
        if "event" not in fields:
            return
        document = json.loads(fields["data"])
        self.events.append((fields["event"], fields["id"], document))
        self.areas |= {area["id"]: area["free"] for area in document.get("areas", ())}
        if fields["event"] == "state":
            self.letters = list(document["seats"])
        else:
            for position, letter in document["seats"]:
                self.letters[position] = letter

    @property
    def map(self):
        return "".join(self.letters)


async def watch(nursery, shop, last_seen="", address="203.0.113.1"):
    watcher = Watcher(address)
    await nursery.start(watcher.run, shop, last_seen)

    async def has_begun():
        return watcher.events or last_seen

    await eventually(has_begun)
    return watcher


async def until_map(watcher, text):
    async def is_there():
        return watcher.map == text

    await eventually(is_there)
