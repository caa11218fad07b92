"""Realtime sessions on a budget, with a simulated provider that charges a response as soon as it begins."""

import json
from contextlib import asynccontextmanager, suppress

import pytest
import trio
from trio_websocket import ConnectionClosed, wrap_client_stream

from tests.plugins.gateway.budgets.kit import row_of
from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.realtime_kit import provider, section
from tests.waiting import eventually

RESPONSE_USD = 0.1
"""A session reserves 0.19 for one."""


class Voice:
    """Begins a response on `response.create` or on sound. It ends when `may_end` is set, or when it is cancelled."""

    def __init__(self):
        self.begun = self.ended_sessions = 0
        self.may_end = trio.Event()

    async def serve(self, request):
        socket, running = await request.accept(), []

        async def end():
            if running:
                response = {"id": running.pop(), "usage": {"input_tokens": 25_000, "output_tokens": 0}}
                await socket.send_message(json.dumps({"type": "response.done", "response": response}))

        async def end_later():
            await self.may_end.wait()
            await trio.sleep(0.02)
            with suppress(ConnectionClosed):
                await end()

        async with trio.open_nursery() as nursery:
            with suppress(ConnectionClosed):
                while True:
                    event = json.loads(await socket.get_message())
                    if event["type"] == "response.cancel":
                        await end()
                    elif event["type"] == "test.drop":
                        await socket.aclose(1011)
                    elif event["type"] == "session.update":
                        await socket.send_message('{"type": "session.updated"}')
                    elif "response" in event:
                        error = {"event_id": event.get("event_id"), "code": "invalid_value"}
                        await socket.send_message(json.dumps({"type": "error", "error": error}))
                    else:
                        self.begun += 1
                        running.append(f"resp_{self.begun}")
                        await trio.sleep(0.01)
                        await socket.send_message(
                            json.dumps({"type": "response.created", "response": {"id": running[-1]}})
                        )
                        nursery.start_soon(end_later)
            nursery.cancel_scope.cancel()
        self.ended_sessions += 1


@asynccontextmanager
async def phone(folder, budget_usd, **config):
    """Gives the host, the provider, and a function that opens a session."""
    voice = Voice()
    async with provider(voice) as url, open_house(folder, **section(folder, url) | config) as house:
        headers = [(b"x-api-key", (await make(house, "phone", budget_usd=budget_usd)).encode())]

        @asynccontextmanager
        async def session(customer=""):
            sent = [*headers, (b"x-quartet-customer", customer.encode())]
            stream = await trio.open_tcp_stream("127.0.0.1", int(house.url.rpartition(":")[2]))
            async with stream, trio.open_nursery() as tasks:
                yield await wrap_client_stream(
                    tasks, stream, "127.0.0.1", "/v1/realtime?model=voice", extra_headers=sent
                )
                tasks.cancel_scope.cancel()

        yield house, voice, session


async def until(socket, awaited, sent=None, **more):
    if sent:
        await socket.send_message(json.dumps({"type": sent, **more}))
    while (event := json.loads(await socket.get_message()))["type"] not in (awaited, "error"):
        pass
    return event


@pytest.mark.parametrize("start", ["response.create", "input_audio_buffer.append"])
async def test_sessions_use_a_budget_up_and_exceed_it_by_less_than_one_response(tmp_path, start):
    async with phone(tmp_path, 0.95) as (house, voice, session):
        voice.may_end.set()
        opened, all_open = [], trio.Event()

        async def talk():
            async with session() as socket:
                opened.append(socket)
                if len(opened) == 8:
                    all_open.set()
                await all_open.wait()
                with suppress(ConnectionClosed):
                    while (await until(socket, "response.done", start))["type"] != "error":
                        pass

        async with trio.open_nursery() as nursery:
            for _ in range(8):
                nursery.start_soon(talk)
        await eventually(lambda: voice.ended_sessions == 8)
        assert voice.begun == 10
        assert (await row_of(house, "phone"))["spent_usd"] == pytest.approx(10 * RESPONSE_USD)


async def test_idle_session_and_refused_response_reserve_nothing(tmp_path):
    async with phone(tmp_path, 0.15) as (_, voice, session), session() as idle, session() as other:
        voice.may_end.set()
        assert (await until(idle, "error", "response.create", response={}))["error"]["code"] == "invalid_value"
        assert (await until(other, "response.done", "response.create"))["type"] == "response.done"


async def test_response_that_is_paid_for_outlasts_the_budget(tmp_path):
    async with phone(tmp_path, 1) as (house, voice, session), session() as socket:
        await until(socket, "response.created", "response.create")
        (await house.http.patch("/api/gateway/keys/phone", json={"budget_usd": 0})).raise_for_status()
        assert (await until(socket, "session.updated", "session.update"))["type"] == "session.updated"
        voice.may_end.set()
        assert (await until(socket, "response.done"))["type"] == "response.done"
        assert (await until(socket, "error"))["error"]["code"] == "insufficient_quota"


async def test_client_that_leaves_while_it_waits_causes_no_response(tmp_path):
    async with phone(tmp_path, 0.15) as (house, voice, session), session() as first:
        await until(first, "response.created", "response.create")
        async with session() as second:
            await second.send_message('{"type": "response.create"}')
            await eventually(lambda: house.gateway.keys.budgets.waiting_count == 1)
        await eventually(lambda: voice.ended_sessions == 1)
        assert (voice.begun, house.gateway.keys.budgets.waiting_count) == (1, 0)


async def test_response_without_a_report_is_billed_by_an_estimate(tmp_path):
    async with phone(tmp_path, 1) as (house, _, session), session() as socket:
        await until(socket, "response.created", "response.create")
        await until(socket, "response.done", "response.cancel")
        await until(socket, "response.created", "response.create")
        with pytest.raises(ConnectionClosed):
            await until(socket, "nothing", "test.drop")
        await eventually(lambda: house.gateway.telemetry.requests["realtime", "bypass", 200])
        (line,) = (await house.http.get("/api/gateway/spend")).json()["lines"]
        assert (line["nano_usd"], line["estimated_requests"]) == (2 * RESPONSE_USD * 10**9, 1)


async def test_open_response_of_a_key_without_a_budget_has_an_estimate_for_a_kill(tmp_path, postgres_url):
    async with phone(tmp_path, None, postgres_url=postgres_url, use_postgres=True) as (house, voice, session):

        async def estimates():
            await house.gateway.keys.budgets.flush()
            query = "SELECT json_array_length(estimates) FROM gateway.holders WHERE estimates IS NOT NULL"
            return await house.gateway.ctx.postgres.fetch_all(query)

        async with session() as socket:
            await until(socket, "response.created", "response.create")
            assert await estimates() == [(1,)]
            voice.may_end.set()
            await until(socket, "response.done")
            assert await estimates() == []


async def test_a_session_ends_when_its_customers_budget_is_used_up(tmp_path):
    async with phone(tmp_path, None) as (house, voice, session):
        await house.http.patch("/api/gateway/keys/phone", json={"customer_exceptions": {"ann": 0.15}})
        voice.may_end.set()
        async with session("ann") as socket, session("bob") as other:
            for each in (socket, socket, other, other, other):
                assert (await until(each, "response.done", "response.create"))["type"] == "response.done"
            assert "The customer 'ann'" in (await until(socket, "error"))["error"]["message"]
