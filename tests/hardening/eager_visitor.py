"""A visitor who presses everything that a site offers, as fast and as large as it is allowed.

The buttons come from the site's OpenAPI document, so a new route is pressed without a change here. This visitor knows
none of the limits: it begins with the largest numbers of a schema and makes them smaller until a press is accepted.
"""

import itertools
import os
import re
from collections import Counter

import trio

from tests.plugins.liveboard.conftest import stroke
from tests.plugins.liveboard.storm import UNREACHABLE

FINGERS = 2
"""How many requests press one button at the same time."""
PAUSE_S = 0.25
"""The pause after a refusal. With it, all buttons together stay near the site's limit of 50 changes a second."""
PICTURE_BYTES = 2**21


class EagerVisitor:
    """`accepted` counts presses by route, and `failures` has the answers that report a fault of the host."""

    def __init__(self, http, document, sample_events, new_client):
        self.accepted = Counter()
        self.failures = []
        self.places_held = Counter()
        self.picture_bytes = 0
        self._http = http
        self._document = document
        self._sample_events = sample_events
        self._new_client = new_client
        self._ids = {"id": [], "name": [], "event_id": list(sample_events)}

    async def run(self):
        """Press until cancelled."""
        self._ids["name"] += [rule["name"] for rule in (await self._http.get("/api/raft/rules")).json()]
        async with trio.open_nursery() as nursery:
            for path, item in self._document["paths"].items():
                if path.startswith("/api/") and "post" in item:
                    for _ in range(1 if "security" in item["post"] else FINGERS):
                        nursery.start_soon(self._keep_pressing, path, item["post"])
            for event_id in self._sample_events:
                nursery.start_soon(self._buy_everything, event_id)
            for other in (self._store_pictures, self._draw, self._break_the_lab, self._replay_lessons):
                nursery.start_soon(other)

    async def _post(self, route, url=None, **request):
        """Return the document of an accepted press, or the status of a refused one."""
        answer = await self._http.post(url or route, **request)
        if answer.status_code == 500:
            self.failures.append((route, answer.text))
        if not answer.is_success:
            await trio.sleep(4 * PAUSE_S if answer.status_code in (401, 404) else PAUSE_S)
            return answer.status_code
        self.accepted[route] += 1
        return answer.json() if "json" in answer.headers.get("content-type", "") else {}

    async def _keep_pressing(self, path, operation):
        content = operation.get("requestBody", {}).get("content", {}).get("application/json", {})
        schema = self._resolved(content.get("schema", {}))
        size = 1.0
        for turn in itertools.count():
            url = re.sub(r"\{(\w+)\}", lambda name, turn=turn: self._some(name[1], turn), path)
            answer = await self._post(path, url, json=_body(schema, size))
            if answer in (403, 413, 422):
                size /= 2
                # This route wants more than numbers.
                await trio.sleep(0 if size > 1e-4 else 8 * PAUSE_S)
            elif path.startswith("/api/raft") and isinstance(answer, dict) and "id" in answer:
                self._ids["id"].append(answer["id"])

    def _resolved(self, schema):
        return self._document["components"]["schemas"][schema["$ref"].split("/")[-1]] if "$ref" in schema else schema

    def _some(self, name, turn):
        known = self._ids.get(name) or ["1"]
        return str(known[turn % len(known)])

    async def _buy_everything(self, event_id):
        seats = (await self._http.get(f"/api/frontrow/events/{event_id}/seats")).json()["seats"]
        for number, seat in enumerate(itertools.cycle(seats)):
            buyer = {"buyer": f"eager-{number}"}
            held = await self._post("/api/frontrow/holds", json={"event_id": event_id, "seats": [seat["id"]], **buyer})
            if not isinstance(held, dict):
                continue
            self.places_held[event_id] += 1
            wish = {"json": {"token": held["token"], **buyer}, "headers": {"idempotency-key": f"{event_id}-{number}"}}
            order = await self._post("/api/frontrow/orders", **wish)
            if isinstance(order, dict):
                await self._post("payment", f"{order['url']}/payment", json={}, headers=wish["headers"])
            else:
                await self._post("/api/frontrow/bookings", **wish)

    async def _new_board(self):
        while not isinstance(board := await self._post("/api/liveboard/rooms", json={"title": "eager"}), dict):
            pass
        return board

    async def _store_pictures(self):
        for board in [await self._new_board() for _ in range(16)]:
            headers = {"content-type": "image/jpeg", "x-liveboard-key": board["edit_key"]}
            for _ in range(16):
                picture = b"\xff\xd8\xff" + os.urandom(PICTURE_BYTES - 3)
                url = f"/api/liveboard/rooms/{board['room']}/images"
                if isinstance(await self._post("pictures", url, content=picture, headers=headers), dict):
                    self.picture_bytes += PICTURE_BYTES

    async def _draw(self):
        board = await self._new_board()
        while True:
            client = self._new_client()
            try:
                async with client.connected(str(self._http.base_url), board["room"], key=board["edit_key"]):
                    while not client.is_gone():
                        await client.draw(*(stroke(client.seq + number) for number in range(100)))
                        await trio.sleep(PAUSE_S)
                        self.accepted["strokes"] = max(self.accepted["strokes"], len(client.acknowledged))
            except* UNREACHABLE:
                await trio.sleep(PAUSE_S)

    async def _break_the_lab(self):
        faults = [{"action": "kill", "node": node} for node in range(1, 6)]
        faults += [{"action": "partition", "groups": [[1, 2], [3, 4], [5]]}, {"action": "reset"}]
        for fault in itertools.cycle([*faults, {"action": "propose", "key": "x", "value": "eager"}]):
            await self._post("lab", "/api/raft/actions", json=fault)

    async def _replay_lessons(self):
        while True:
            await self._post("lessons", "/api/raft/runs", json={"lesson": "figure-8"})


def _body(schema, size):
    """Every bounded number of a schema, at a share `size` of its maximum. Seeds and ids keep their defaults."""
    body = {}
    for name, member in schema.get("properties", {}).items():
        if member.get("maximum", 2**31) < 2**31:
            body[name] = max(int(member["maximum"] * size), int(member.get("minimum", 1)))
        elif name in schema.get("required", ()) and member.get("type") == "integer":
            body[name] = 1
    return body
