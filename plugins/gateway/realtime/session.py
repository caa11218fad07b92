"""One Realtime session: relays events in both directions, and applies the key's rules for as long as it lasts."""

from collections.abc import Callable
from contextlib import suppress
from secrets import token_hex
from typing import Any, Final

import orjson
import trio
from trio_websocket import ConnectionClosed, WebSocketConnection

from host.api import WebSocket
from plugins.gateway.api.exchange import Exchange
from plugins.gateway.clock import now_ms
from plugins.gateway.core.allowances import realtime_limits
from plugins.gateway.core.bills import Bill
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.operators_objects import operators_objects_in
from plugins.gateway.core.provider_state import files_in
from plugins.gateway.core.usage import MILLISECONDS, Usage, nested
from plugins.gateway.keys.admission import Key
from plugins.gateway.keys.limits import LocalLimits
from plugins.gateway.providers.targets import Member, Route, Target, Targets
from plugins.gateway.realtime.opener import CLOSE_S
from plugins.gateway.realtime.reservations import SessionReservations
from plugins.gateway.realtime.usage import TIME_STEP_S, billed, time_billed, transcript_billed
from plugins.gateway.responses.guard import require_grants
from plugins.gateway.telemetry.counters import Telemetry

POLICY_VIOLATION: Final = 1008
INTERNAL_ERROR: Final = 1011
HELD_BACK_MAX: Final = 4
"""Events that are read ahead while an earlier one waits for room, so that the client's leaving is noticed."""
_RESERVED_CODES: Final = (1005, 1006)
"""These close codes mean that none was received. They must not be sent (RFC 6455 §7.4.1)."""


class Session:
    """`authorize` returns the session's key as it is now, or raises `ApiError` when it may no longer use the model."""

    def __init__(
        self,
        exchange: Exchange,
        authorize: Callable[[], Key],
        target: Target,
        upstream: WebSocketConnection,
        limits: LocalLimits,
        telemetry: Telemetry,
        reservations: SessionReservations | None = None,
        targets: Callable[[], Targets] | None = None,
        group: str = "",
    ) -> None:
        self._group = group
        self._targets = targets
        self._transcriber = ""
        self._exchange = exchange
        self._authorize = authorize
        self._target = target
        self._upstream = upstream
        self._limits = limits
        self._telemetry = telemetry
        self._reservations = reservations or SessionReservations(limits, Route(target.name, (Member(target),)))
        self._waiting = trio.CancelScope()
        self._has_client_left = False
        self._texts = 0

    async def relay(self, client: WebSocket) -> None:
        """Relay events until either side closes. The client gets the provider's close code."""
        try:
            async with trio.open_nursery() as nursery:
                to_relay, events = trio.open_memory_channel[str | bytes](HELD_BACK_MAX)
                nursery.start_soon(self._read_client, client, to_relay)
                nursery.start_soon(self._relay_from_client, client, events, nursery.cancel_scope)
                if self._target.price.unit == MILLISECONDS:
                    nursery.start_soon(self._bill_time, client, nursery.cancel_scope)
                await self._relay_from_provider(client)
                nursery.cancel_scope.cancel("the session is over")
        finally:
            with trio.move_on_after(CLOSE_S, shield=True), suppress(ConnectionClosed):
                await self._bill_unfinished()
                await self._upstream.aclose()
            while self._reservations.open_count:
                self._end(None, Usage(is_estimated=True), self._reservations.likely_nano_usd())
            if self._telemetry.open_calls is not None:
                self._telemetry.open_calls.discard(self._likely_bill)

    async def _bill_time(self, client: WebSocket, session: trio.CancelScope) -> None:
        while await self._key_or_close(client) is not None:
            began_s = trio.current_time()
            try:
                await trio.sleep(TIME_STEP_S)
            finally:
                self._bill(self._target, *time_billed(self._target, trio.current_time() - began_s, self._texts))
                self._texts = 0
        session.cancel("the key may not go on")

    async def _read_client(self, client: WebSocket, to_relay: trio.MemorySendChannel[str | bytes]) -> None:
        with to_relay:
            async for message in client:
                await to_relay.send(message)
        self._has_client_left = True
        self._waiting.cancel("the client has left")

    async def _relay_from_client(
        self, client: WebSocket, events: trio.MemoryReceiveChannel[str | bytes], session: trio.CancelScope
    ) -> None:
        async for message in events:
            key = await self._key_or_close(client)
            if key is None or (self._has_client_left and key.has_budget):
                break
            try:
                with trio.CancelScope() as self._waiting:
                    checked = await self._checked(message, key)
                if not self._waiting.cancelled_caught:
                    await self._upstream.send_message(checked)
            except ApiError as error:
                if await self._key_or_close(client) is None:
                    break
                await _send_error(client, error)
            except ConnectionClosed:
                # The other direction passes the close code on.
                return
        session.cancel("the client has left")

    async def _checked(self, message: str | bytes, key: Key) -> str | bytes:
        """The event as the provider gets it, once what it can cost is reserved. Raises `ApiError` if it is refused."""
        event = _event_in(message)
        for member in ("session", "response"):
            if isinstance(asked := event.get(member), dict):
                files = files_in(asked, only_read=True)
                require_grants(operators_objects_in(asked) | files, key.may_name)
        if event.get("type") == "response.create":
            if key.has_limits:
                await self._limits.charge(key, now_ms())
            # The provider names this id if it refuses the event.
            event["event_id"] = event.get("event_id") or f"event_{token_hex(8)}"
            await self._reservations.ask(key, event["event_id"])
            self._renew_estimate()
            message = orjson.dumps(event).decode()
        elif event.get("type") == "conversation.item.create" and nested(event, "item", "type") == "message":
            self._texts += 1
        settings = event.get("session")
        is_sound = event.get("type") in ("input_audio_buffer.append", "input_audio_buffer.commit")
        if is_sound or (settings and b'"idle_timeout_ms"' in orjson.dumps(settings)):
            await self._reservations.listen(key)
        if isinstance(settings, dict) and "model" in settings:
            # Clients repeat the name that they connected with. The provider gets only the model that was checked.
            settings["model"] = self._target.model
            return orjson.dumps(event).decode()
        return message

    async def _relay_from_provider(self, client: WebSocket) -> None:
        redact = self._target.provider.without_secrets
        while True:
            try:
                message = await self._upstream.get_message()
            except ConnectionClosed as closed:
                self._reservations.asked.clear()
                code, reason = (closed.reason.code, closed.reason.reason) if closed.reason else (INTERNAL_ERROR, None)
                await client.close(INTERNAL_ERROR if code in _RESERVED_CODES else code, redact(reason or ""))
                return
            event = _event_in(message)
            self._follow(event)
            if event.get("type") == "rate_limits.updated":
                if (key := await self._key_or_close(client)) is None:
                    return
                if own := realtime_limits(self._limits.allowances(key, now_ms())):
                    message = orjson.dumps(event | {"rate_limits": own}).decode()
            await client.send(redact(message) if isinstance(message, str) and '"error"' in message else message)
            if event.get("type") not in ("response.created", "response.done", "error"):
                continue
            if (key := await self._key_or_close(client)) is None:
                return
            self._exchange.team = key.team_name
            if not await self._reservations.cover(key) and event["type"] == "response.created":
                await _send_error(client, self._reservations.refusal(key))
                with suppress(ConnectionClosed):
                    await self._cancel(self._reservations.running[-1])

    async def _key_or_close(self, client: WebSocket) -> Key | None:
        """The key, or None after closing the session because the key was revoked or its budget is used up."""
        try:
            key = self._authorize()
            await self._reservations.check_budget(key)
        except ApiError as error:
            await _send_error(client, error)
            await client.close(POLICY_VIOLATION, error.code or "")
            return None
        return key

    async def _cancel(self, response_id: object) -> None:
        named = {"response_id": response_id} if response_id else {}
        await self._upstream.send_message(orjson.dumps({"type": "response.cancel", **named}).decode())

    async def _bill_unfinished(self) -> None:
        """Cancel the open responses, each once it has begun. The provider then reports their usage."""
        for response_id in self._reservations.running:
            await self._cancel(response_id)
        while self._reservations.open_count:
            event = _event_in(await self._upstream.get_message())
            self._follow(event)
            if event.get("type") == "response.created":
                await self._cancel(self._reservations.running[-1])

    def _follow(self, event: dict[str, Any]) -> None:
        """Note an event of the provider, and bill the response or the transcript that it ends."""
        kind, response, error = event.get("type"), event.get("response"), event.get("error")
        response = response if isinstance(response, dict) else {}
        if kind == "response.created":
            self._reservations.begin(response.get("id"))
            self._renew_estimate()
        elif kind == "error" and isinstance(error, dict):
            self._reservations.refuse(error.get("event_id"))
            self._renew_estimate()
        elif kind == "response.done" and isinstance(response.get("usage"), dict):
            self._end(response.get("id"), *billed(self._target, response["usage"]))
        elif kind == "response.done":
            is_free = response.get("status") == "failed" or self._target.price.unit == MILLISECONDS
            cost_nano_usd = 0 if is_free else self._reservations.likely_nano_usd()
            self._end(response.get("id"), Usage(is_estimated=True), cost_nano_usd)
        elif session := event.get("session"):
            named = nested(session, "audio", "input", "transcription") or nested(session, "input_audio_transcription")
            # A transcript can still arrive after the client has switched transcription off.
            self._transcriber = str(nested(named, "model") or self._transcriber)
        elif kind == "conversation.item.input_audio_transcription.completed" and self._targets is not None:
            self._bill(*transcript_billed(self._targets(), self._target, self._transcriber, event.get("usage")))

    def _end(self, response_id: object, usage: Usage, cost_nano_usd: int) -> None:
        self._bill(self._target, usage, cost_nano_usd)
        self._reservations.end(response_id, cost_nano_usd)
        self._renew_estimate()

    def _renew_estimate(self) -> None:
        if self._telemetry.open_calls is not None:
            self._telemetry.open_calls.add(self._likely_bill)

    def _likely_bill(self) -> Bill:
        """What the open responses have cost if the process is killed now."""
        exchange = self._exchange
        reservations = self._reservations
        nano_usd = reservations.likely_nano_usd() * reservations.open_count
        return Bill(exchange.key, "", Usage(), nano_usd, exchange.team, group=self._group, labels=exchange.labels)

    def _bill(self, target: Target, usage: Usage, cost_nano_usd: int) -> None:
        exchange = self._exchange
        self._telemetry.billed(
            exchange.key, target, usage, cost_nano_usd, exchange.team, exchange.request_id, self._group, exchange.labels
        )
        before = exchange.usage or Usage()
        exchange.usage = Usage(before.input_tokens + usage.input_tokens, before.output_tokens + usage.output_tokens)
        exchange.cost_nano_usd += cost_nano_usd


def _event_in(message: str | bytes) -> dict[str, Any]:
    """The JSON object in a message, or an empty one. The receiver reports malformed events."""
    try:
        event = orjson.loads(message)
    except ValueError:
        return {}
    return event if isinstance(event, dict) else {}


async def _send_error(client: WebSocket, error: ApiError) -> None:
    await client.send(orjson.dumps({"type": "error", **error.document()}).decode())
