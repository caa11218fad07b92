"""The stand-in's HTTP side: keys, idempotency, planned failures and signed events."""

import hashlib
import hmac
import json
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from urllib.parse import parse_qsl

import h11
import stripe
import trio

from tests.plugins.frontrow.stripe_mock import parameters
from tests.plugins.frontrow.stripe_mock.books import DAY_S, Books, Document, locked
from tests.plugins.frontrow.stripe_mock.calls import ROUTES, Calls, route
from tests.plugins.frontrow.stripe_mock.errors import Answer, InvalidRequest, StripeError, trouble

KEY = "sk_live_mock"
TEST_KEY = "sk_test_mock"
WEBHOOK_SECRET = "whsec_mock"
BEFORE_IDEMPOTENCY = frozenset({401, 403, 409, 429})
"""Stripe gives these answers before it executes a request, and keeps none (https://docs.stripe.com/error-low-level)."""
IDEMPOTENCY_KEY_CHARS_MAX = 255


@dataclass(frozen=True)
class Failure:
    """How a request fails. Without a status, the connection closes and no answer comes."""

    status: int | None
    is_after_effect: bool


@dataclass(frozen=True)
class Request:
    """A request as it came, and the status of its answer."""

    call: str
    key: str | None
    form: dict[str, str]
    status: int | None


@dataclass
class _Kept:
    request: tuple[str, dict[str, str]]
    answer: Answer
    at: float


class StripeMock(Books):
    """`run` serves it. Its methods may be called from any thread."""

    def __init__(self, clock: Callable[[], float] = time.time) -> None:
        self.api_versions = {stripe.api_version}
        super().__init__(clock)
        self.address = ""
        self.key = KEY
        """Set another one to roll the key, or to change between test mode and live mode."""
        self.calls = Calls(self)
        """`calls.page_max = 1` makes every list come in pages."""
        self.requests: list[Request] = []
        self.mistakes: list[str] = []
        """One line per request that broke a documented rule. A correct client leaves it empty."""
        self.failures: dict[str, list[Failure]] = {call: [] for call in ROUTES}
        self.refuses_captures = False
        self.refusals: dict[str, StripeError] = {}
        """The lasting answer to a call, as of an inactive account or an empty balance."""
        self.lost_answers = 0
        """So many answers to what changes something get lost."""
        self._kept: dict[str, _Kept] = {}
        self._taken = 0
        for call in ROUTES:
            parameters.adapter(call)

    async def run(self, *, task_status: trio.TaskStatus[str]) -> None:
        """Serve until cancelled; `started` with the address."""
        listeners = await trio.open_tcp_listeners(0, host="127.0.0.1")
        self.address = f"http://127.0.0.1:{listeners[0].socket.getsockname()[1]}"
        task_status.started(self.address)
        await trio.serve_listeners(self._serve_connection, listeners)

    @locked
    def fail(self, call: str, status: int | None = 500, *, is_after_effect: bool = False, times: int = 1) -> None:
        """Let the next requests of a call in `ROUTES` fail, except for replays. Status None loses the answer."""
        assert not (is_after_effect and status is not None and status < 500), "a refusal has no effect"
        self.failures[call] += [Failure(status, is_after_effect)] * times

    @locked
    def recover(self) -> None:
        """Forget the failures that are still planned."""
        for planned in self.failures.values():
            planned.clear()

    @locked
    def age(self, seconds: float) -> None:
        """Make sessions, payments and idempotency keys older, for a test whose own clock stays."""
        for session in self.sessions.values():
            session["expires_at"] -= int(seconds)
        for document in (*self.sessions.values(), *self.intents.values(), *self.refunds.values()):
            document["created"] -= int(seconds)
        for kept in self._kept.values():
            kept.at -= seconds
        self.catch_up()

    @locked
    def take_events(self) -> list[Document]:
        """The events since the last call. The test delivers them: late, twice, in any order or never."""
        taken, self._taken = self.events[self._taken :], len(self.events)
        return taken

    def signed(self, event: Document, secret: str = WEBHOOK_SECRET) -> tuple[bytes, dict[str, str]]:
        """The body and the headers with which an event is reported."""
        body, now = json.dumps(event, indent=2), self.now()
        header = f"t={now},v1={hmac.new(secret.encode(), f'{now}.{body}'.encode(), hashlib.sha256).hexdigest()}"
        # This release of the package has no public signer, so its verifier confirms each signature.
        stripe.WebhookSignature.verify_header(body, header, secret)
        return body.encode(), {"stripe-signature": header, "content-type": "application/json; charset=utf-8"}

    @locked
    def answer(self, method: str, target: str, headers: Mapping[str, str], body: bytes) -> Answer | None:
        """Execute a request. None closes the connection without an answer."""
        path, _, query = target.partition("?")
        pairs = parse_qsl(body.decode() or query, keep_blank_values=True)
        call, key = path, headers.get("idempotency-key") if method == "POST" else None
        try:
            call, object_id = route(method, path)
            if headers.get("authorization") != f"Bearer {self.key}":
                answer: Answer | None = trouble(401)
            else:
                _check_headers(headers, self.api_versions)
                answer = self._once(call, object_id, key, pairs)
        except InvalidRequest as error:
            self.mistakes.append(f"{call}: {error}")
            answer = error.answer
        if method == "POST" and self.lost_answers:
            self.lost_answers -= 1
            answer = None
        self.requests.append(Request(call, key, dict(pairs), answer and answer[0]))
        return answer

    def _once(self, call: str, object_id: str, key: str | None, pairs: list[tuple[str, str]]) -> Answer | None:
        """Keep the first answer under a key for a day, even a 500 (https://docs.stripe.com/api/idempotent_requests)."""
        request = f"{call} {object_id}", dict(pairs)
        if (kept := self._kept.get(key or "")) and self.clock() < kept.at + DAY_S:
            if kept.request == request:
                return kept.answer
            message = "Keys for idempotent requests can only be used with the parameters they were first used with."
            return StripeError(message, kind="idempotency_error").answer
        values = parameters.checked(call, pairs)
        failure = self.failures[call].pop(0) if self.failures[call] else None
        if failure is None and call == "capture" and self.refuses_captures:
            failure = Failure(402, False)
        if failure and not failure.is_after_effect and failure.status in (None, *BEFORE_IDEMPOTENCY):
            return trouble(failure.status) if failure.status else None
        answer = self._execute(call, object_id, values, pairs) if not failure or failure.is_after_effect else None
        if failure and failure.status:
            answer = trouble(failure.status)
        assert answer is not None
        if key:
            self._kept[key] = _Kept(request, answer, self.clock())
        return None if failure and failure.status is None else answer

    def _execute(self, call: str, object_id: str, values: Document, pairs: list[tuple[str, str]]) -> Answer:
        if call in self.refusals:
            return self.refusals[call].answer
        self.is_live = "_live_" in self.key
        try:
            self._refuse_other_mode(object_id or values.get("payment_intent", ""))
            document = getattr(self.calls, call)(object_id, values)
        except InvalidRequest:
            raise
        except StripeError as error:
            return error.answer
        if call == "session":
            document |= {"url": f"{self.address}/c/pay/{document['id']}", "form": dict(pairs)}
        return 200, self.calls.expanded(document, values.get("expand", []))

    def _refuse_other_mode(self, object_id: str) -> None:
        """Neither mode sees the objects of the other (https://docs.stripe.com/keys#test-live-modes)."""
        known = self.sessions.get(object_id) or self.intents.get(object_id)
        if known and known["livemode"] != self.is_live:
            mode = "live" if known["livemode"] else "test"
            message = f"No such object: '{object_id}'; a similar object exists in {mode} mode."
            raise StripeError(message, "resource_missing", 404)

    async def _serve_connection(self, stream: trio.SocketStream) -> None:
        connection = h11.Connection(h11.SERVER)
        with suppress(trio.BrokenResourceError, h11.RemoteProtocolError):
            while request := await _receive(connection, stream):
                if (answer := self.answer(*request)) is None:
                    return
                body = json.dumps(answer[1]).encode()
                headers = [("content-type", "application/json"), ("content-length", str(len(body)))]
                parts = h11.Response(status_code=answer[0], headers=headers), h11.Data(data=body), h11.EndOfMessage()
                await stream.send_all(b"".join(connection.send(part) for part in parts))
                if connection.our_state is not h11.DONE:
                    return
                connection.start_next_cycle()


def _check_headers(headers: Mapping[str, str], api_versions: set[str]) -> None:
    if headers.get("stripe-version") not in api_versions:
        raise InvalidRequest(f"The `stripe` package describes {stripe.api_version}. Install the release that fits.")
    if len(headers.get("idempotency-key", "")) > IDEMPOTENCY_KEY_CHARS_MAX:
        raise InvalidRequest("An idempotency key has at most 255 characters.")


async def _receive(connection: h11.Connection, stream: trio.SocketStream) -> tuple | None:
    """The next request's method, target, headers and body. None when the client has left."""
    head, body = None, b""
    while not isinstance(event := connection.next_event(), h11.EndOfMessage):
        if event is h11.NEED_DATA:
            connection.receive_data(await stream.receive_some())
        elif isinstance(event, h11.Request):
            head = event
        elif isinstance(event, h11.Data):
            body += event.data
        else:
            return None
    assert head is not None
    headers = {name.decode(): value.decode() for name, value in head.headers}
    return head.method.decode(), head.target.decode(), headers, body
