"""`/v1/realtime`: sessions of OpenAI's Realtime API, relayed message by message between a client and a provider.

When a provider cannot be reached or refuses the session, the next target is asked. A session that has begun stays where
it is. Source: OpenAI's guide "Realtime API with WebSocket", and its reference of client and server events.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Final
from urllib.parse import parse_qsl

import trio

from host.api import ASGIApp, Receive, Scope, Send, WebSocket
from plugins.gateway.api.exchange import Exchange, is_leaving
from plugins.gateway.api.http_only import refuse_handshake
from plugins.gateway.clock import now_ms
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.labels import labels_in_headers
from plugins.gateway.core.traces import Trace
from plugins.gateway.keys.admission import Admission, Key
from plugins.gateway.keys.limits import LocalLimits
from plugins.gateway.providers.targets import Targets
from plugins.gateway.realtime.opener import SessionOpener
from plugins.gateway.realtime.reservations import SessionReservations
from plugins.gateway.realtime.session import Session
from plugins.gateway.request_log.log import RequestLog
from plugins.gateway.telemetry.counters import Telemetry

KEY_PROTOCOL: Final = "openai-insecure-api-key."
"""Browsers cannot send headers: there the clients put the key into a subprotocol of this beginning."""
_REFUSED_PARAMETERS: Final = ("deployment", "call_id")
"""These would select a model or a call that the gateway has not checked."""


class Realtime:
    """An ASGI app. What is no WebSocket is for `app`, which serves the rest of `/v1`."""

    def __init__(
        self,
        app: ASGIApp,
        admission: Admission,
        limits: LocalLimits,
        telemetry: Telemetry,
        request_log: RequestLog,
        opener: SessionOpener,
        targets: Callable[[], Targets],
        check_key: Callable[[Key], None] = lambda _: None,
    ) -> None:
        self._check_key = check_key
        self._app = app
        self._admission = admission
        self._limits = limits
        self._telemetry = telemetry
        self._request_log = request_log
        self._opener = opener
        self._targets = targets

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Serve one session."""
        if scope["type"] != "websocket":
            await self._app(scope, receive, send)
            return
        request_id = scope.get("quartet.request_id") or "local"
        exchange = Exchange(scope, receive, send, "realtime", request_id)
        exchange.stream = True
        traces: list[Trace] = []
        try:
            await self._serve(exchange, traces)
        except ApiError as error:
            exchange.failed(error)
            await refuse_handshake(scope, send, error)
        except BaseException as error:
            exchange.status = exchange.status or (499 if is_leaving(error) else 500)
            raise
        finally:
            record = exchange.record()._replace(traces=traces)
            # Sessions last as long as people talk: they are counted, and kept out of the figures of latency.
            self._telemetry.requests["realtime", "bypass", record.status] += 1
            if exchange.is_stranger:
                self._request_log.append_of_stranger(record, scope)
            else:
                self._request_log.append(record, {}, b"", None)

    async def _serve(self, exchange: Exchange, traces: list[Trace]) -> None:
        scope = exchange.scope
        offered = tuple(scope.get("subprotocols") or ())
        headers = _with_key(exchange.headers, offered)
        key = await self._admission.authenticate(headers, scope)
        exchange.key, exchange.team = key.tenant, key.team_name
        exchange.labels = labels_in_headers(headers)
        if key.is_open:
            # No simulated model has sessions, and a visitor's names must not push real targets out.
            self._admission.check_spender(scope, headers)
        exchange.is_stranger = False
        if key.has_limits:
            await self._limits.charge(key, now_ms())
        query = dict(parse_qsl(scope["query_string"].decode("latin-1"), keep_blank_values=True))
        asked_model = query.pop("model", "")
        exchange.model = headers.get(b"x-quartet-route", b"").decode("latin-1") or asked_model
        if not exchange.model:
            raise ApiError(400, "missing_required_parameter", "Missing required parameter: 'model'.", param="model")
        for name in _REFUSED_PARAMETERS:
            if query.pop(name, exchange.model) not in (exchange.model, asked_model):
                raise ApiError(400, "unsupported_parameter", f"Unsupported parameter: '{name}'.", param=name)
        route = self._targets().resolve(exchange.model)
        self._targets().require_prices(route)
        route = self._admission.check(key, exchange.model, route, scope, headers)
        target = None

        def authorize() -> Key:
            current = self._admission.identify(headers, scope=scope)
            if current.tenant != key.tenant:
                raise ApiError(
                    401, "invalid_api_key", "The secret of this session is another key's now. Connect again."
                )
            # The key may have got a budget since, and the session cannot leave its target.
            used = tuple(each for each in route.members if each.target is target) or route.members
            self._admission.check(current, exchange.model, replace(route, members=used), scope, headers)
            self._check_key(current)
            return current

        reservations = SessionReservations(self._limits, route, exchange.labels.customer)
        try:
            await reservations.open(authorize())
            protocols = tuple(each for each in offered if not each.startswith(KEY_PROTOCOL))
            refused: ApiError | None = None
            async with trio.open_nursery() as nursery:
                try:
                    upstream, target = await self._opener.open(nursery, route, query, headers, protocols, traces)
                except ApiError as error:
                    # Raised in here it would come out as a group.
                    refused = error
                else:
                    exchange.provider, exchange.upstream_model = target.provider.name, target.model
                    exchange.status = 200
                    session = Session(
                        exchange,
                        authorize,
                        target,
                        upstream,
                        self._limits,
                        self._telemetry,
                        reservations,
                        self._targets,
                        route.name if route.name in self._targets().groups else "",
                    )
                    # Browsers give up when none of those that they offer is taken.
                    subprotocol = upstream.subprotocol or ("realtime" if "realtime" in protocols else None)
                    async with WebSocket(scope, exchange.receive, exchange.send, subprotocol=subprotocol) as client:
                        await session.relay(client)
                nursery.cancel_scope.cancel("the session is over")
        finally:
            reservations.close()
        if refused is not None:
            raise refused


def _with_key(headers: Mapping[bytes, bytes], protocols: tuple[str, ...]) -> Mapping[bytes, bytes]:
    """The headers, with the key that a browser's client has put into a subprotocol."""
    shown = next((each.removeprefix(KEY_PROTOCOL) for each in protocols if each.startswith(KEY_PROTOCOL)), None)
    return headers if shown is None else {**headers, b"authorization": f"Bearer {shown}".encode("latin-1", "replace")}
