"""The ASGI app behind `/v1`: authenticates, parses and routes each request.

A request whose bytes were seen before is served from the cache without parsing its JSON. Any other request is parsed
once and written in normal form. It then runs in a flight if it is cacheable, or else in its own handler.
"""

import time
from collections.abc import Awaitable, Collection, Mapping
from functools import partial
from typing import Any, Final, NamedTuple

import trio
from cachetools import LRUCache
from pydantic_core import to_json

from host.api import HttpProblem, Receive, Scope, Send, person_of, read_body
from plugins.gateway.api.allowance_headers import AllowanceHeaders, has_allowance
from plugins.gateway.api.delivery import Delivery
from plugins.gateway.api.exchange import Exchange, abort_stream, is_leaving
from plugins.gateway.api.file_references import inline_files
from plugins.gateway.api.filtering import filter_request, filter_stored
from plugins.gateway.api.http_input import decoded
from plugins.gateway.api.model_search import ModelSearch
from plugins.gateway.api.models import model_document, models_document
from plugins.gateway.api.parsed_request import (
    ENDPOINT_OF_PATH,
    Controls,
    ParsedRequest,
    client_timeout_of,
    controls_of,
    expects_events,
    forwarded_of,
    parse_json,
    requested_model,
    variant_of,
)
from plugins.gateway.api.reading import body_of, read_conversation
from plugins.gateway.api.refused_keys import log_refusal
from plugins.gateway.api.response_routes import PATH as RESPONSES
from plugins.gateway.api.response_routes import VISITORS
from plugins.gateway.api.sending import send_error, send_whole, send_with_id
from plugins.gateway.api.shared_state import SharedState
from plugins.gateway.budgets.refusals import check_budgets
from plugins.gateway.cache.semantic import Probe, SemanticCache, question_of
from plugins.gateway.clock import now_ms
from plugins.gateway.config.settings import Settings
from plugins.gateway.core.cache_key import digest_of_body, narrowed_key
from plugins.gateway.core.counting import COUNTED, count_document, estimated
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.estimate import Media, advisors_in, estimate_prompt
from plugins.gateway.core.key_refusals import KeyRefusedError, UnknownSecretError
from plugins.gateway.core.labels import customer_in, customer_in_unparsed, labels_in_headers, with_customer
from plugins.gateway.core.media_tokens import has_picture_reader
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.provider_state import STATE_MEMBERS
from plugins.gateway.keys.admission import TENANT, WAIT_S, Key
from plugins.gateway.keys.balances import balance_of, customer_asked_by
from plugins.gateway.large_work import LARGE_BYTES, computed, is_large
from plugins.gateway.litellm.requests import with_own_fallbacks, with_own_labels, without_own_members
from plugins.gateway.media_types import media_type_of
from plugins.gateway.providers.targets import Member, Route, Targets
from plugins.gateway.request_log.entries import FailedAttempt
from plugins.gateway.request_log.failures import failures_of
from plugins.gateway.request_log.log import Capture
from plugins.gateway.responses.copies import copy_for
from plugins.gateway.upstream.attempt import RELAYED
from plugins.gateway.upstream.billing import patience_s
from plugins.gateway.upstream.calls import Call
from plugins.gateway.upstream.cost_bounds import cost_max, free_part, has_free_part
from plugins.gateway.upstream.pipeline import Pipeline, send_shadow

MODELS: Final = "/v1/models"
BALANCE: Final = "/v1/balance"
MEMO_MAX: Final = 20_000
"""Requests whose meaning is remembered by the digest of their bytes: some hundred bytes each."""
VISITOR_STORED_BYTES_MAX: Final = 64 * 1024
"""Anybody may use the simulated models of a gateway without keys, and their responses are kept in memory."""
SHADOWS_MAX: Final = 64
PACKED_BYTES_LARGE: Final = 8192


class _Remembered(NamedTuple):
    """A request that has passed all checks, and the `_rights_of` its key at that time."""

    parsed: ParsedRequest
    cache_key: bytes
    rights: object
    customer: str


class Api:
    """The app behind `/v1`."""

    def __init__(self, settings: Settings, targets: Targets, pipeline: Pipeline, shared: SharedState) -> None:
        self.delivery = Delivery(
            pipeline,
            shared.store,
            shared.telemetry,
            shared.disconnects,
            entry_bytes_max=settings.cache.entry_bytes_max,
            keepalive_s=settings.clocks.keepalive,
        )
        self._settings = settings
        self._targets = targets
        self._pipeline = pipeline
        self._store = shared.store
        self._admission = shared.admission
        self._limits = shared.limits
        self._telemetry = shared.telemetry
        self._semantic = shared.semantic
        self._spans = shared.spans
        self._request_log = shared.request_log
        self.search = ModelSearch(pipeline.upstreams.lists, targets)
        self._responses = shared.responses
        self._read_file = shared.read_file
        self._check_body = shared.check_body
        self._shared = shared
        self._filters = shared.filters
        self._memo: LRUCache[bytes, _Remembered] = LRUCache(MEMO_MAX)
        self._memo_sizes: set[int] = set()
        """The sizes of the remembered requests. A request of any other size is not hashed to look it up."""
        self._shadows = 0

    @property
    def flights(self) -> int:
        """Upstream calls under way that are shared or may be."""
        return len(self.delivery.flights)

    @property
    def found_models(self) -> Mapping[str, Collection[str]]:
        """The models that providers have reported, by provider name."""
        return self._targets.names.found

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Serve one request."""
        path = scope["path"]
        if path.endswith("/"):
            path = path.rstrip("/")
            scope = {**scope, "path": path}
        endpoint = ENDPOINT_OF_PATH.get(path, "")
        request_id = scope.get("quartet.request_id") or "local"
        if endpoint in ("messages", "messages/count_tokens", ""):
            send = partial(send_with_id, send, request_id)
        capture = self._request_log.capture(send) if endpoint else None
        send = capture or send
        exchange = Exchange(scope, receive, send, endpoint, request_id)
        telemetry = self._telemetry
        telemetry.in_flight += 1
        if endpoint and telemetry.live.is_watched:
            telemetry.live.step(request_id, "arrived")
        try:
            if endpoint and scope["method"] == "POST":
                await self._serve(exchange)
            else:
                await self._serve_others(exchange, path)
        except ApiError as error:
            exchange.failed(error)
            if not endpoint and isinstance(error, KeyRefusedError):
                log_refusal(self._request_log, error, scope, receive, send)
            # The call keeps its failures, and the traceback keeps the call with its whole prompt.
            error.__traceback__ = None
            send = exchange.unfiltered_send or exchange.send
            if exchange.unfiltered_send is not None:
                # A filter reads the answers, and the details can hold one, such as a `failed_generation`.
                error.details = {}
            await (
                abort_stream(exchange, error) if exchange.has_begun else send_error(send, error, endpoint, request_id)
            )
        except HttpProblem as problem:
            refused = ApiError(problem.status, None, problem.detail or problem.title)
            exchange.status, exchange.error = refused.status, "request"
            await send_error(exchange.unfiltered_send or exchange.send, refused, endpoint, request_id)
        except BaseException as error:
            if not exchange.status:
                exchange.status = 499 if is_leaving(error) else 500
            raise
        finally:
            telemetry.in_flight -= 1
            if endpoint:
                if (call := exchange.paid_call) and call.after_bill is not None:
                    call.after_bill.append(partial(self._report, exchange, capture, time.perf_counter_ns()))
                else:
                    self._report(exchange, capture)
                if self._spans is not None:
                    self._spans.finished(exchange)

    def _report(self, exchange: Exchange, capture: Capture | None, ended_ns: int = 0) -> None:
        """Give the metrics, the request log and the observers the one record of a request, with its whole cost."""
        if exchange.error and not exchange.model and not exchange.is_stranger:
            exchange.labels = with_customer(exchange.labels, customer_in_unparsed(exchange.raw))
        self._telemetry.finished(record := exchange.record(ended_ns))
        if exchange.is_stranger:
            self._request_log.append_of_stranger(record, exchange.scope)
        else:
            raw = b"" if exchange.guards else exchange.raw
            may_quote = capture is not None and exchange.unfiltered_send is None and self._request_log.settings.bodies
            failures = _failures(exchange, may_quote=may_quote)
            self._request_log.append(record, exchange.headers, raw, capture, failures, person_of(exchange.scope))

    async def _serve_others(self, exchange: Exchange, path: str) -> None:
        method = exchange.scope["method"]
        is_models = path == MODELS or path.startswith(f"{MODELS}/")
        if is_models and method in ("GET", "HEAD"):
            key = await self._admission.authenticate(exchange.headers, exchange.scope)
            await self._charge(exchange, key)
            name = path.removeprefix(MODELS).lstrip("/")
            if not self._is_visitor(key, exchange):
                await (self.search.describe(name) if name else self.search.lists.refresh())
            offers = self._targets.offers(self.found_models)
            if name:
                body = model_document(self._targets, offers, self._admission, key, exchange, name)
            else:
                body = models_document(self._targets, offers, self._admission, key, exchange)
            await send_whole(exchange.send, b"" if method == "HEAD" else body, ())
            return
        if path.startswith(RESPONSES) and not exchange.endpoint:
            key = await self._admission.authenticate(exchange.headers, exchange.scope)
            await self._charge(exchange, key)
            if self._filters is not None and method != "DELETE":
                exchange.key, exchange.team = key.tenant, key.team_name
                filter_stored(exchange, await self._filters.ready_for(key))
            await self._responses.serve(exchange, key.tenant, is_visitor=self._is_visitor(key, exchange))
            return
        if path == BALANCE and method == "GET":
            key = await self._admission.authenticate(exchange.headers, exchange.scope)
            if key.is_open:
                raise ApiError(401, "key_required", "Only a key has a balance. Send a key of this gateway.")
            await self._charge(exchange, key)
            customer = customer_asked_by(exchange.scope, exchange.headers)
            body = to_json(await balance_of(key, self._limits.budgets, customer))
            await send_whole(exchange.send, body, ((b"cache-control", b"no-store"),))
            return
        if is_models or exchange.endpoint or path == BALANCE:
            raise ApiError(405, "method_not_allowed", f"{path} does not take {method}")
        advice = "See /v1/models and /-/manual/gateway/api#endpoints"
        raise ApiError(404, "unknown_url", f"Unknown request URL: {method} {path}. {advice}")

    async def _serve(self, exchange: Exchange) -> None:
        """Admit, parse and deliver a request. A cache hit whose bytes were seen before skips the parsing."""
        key = await self._admit(exchange)
        if self._settings.litellm_requests and not exchange.is_form:
            is_aside = is_large(exchange.raw)
            body = (await computed(is_aside, parse_json, exchange.raw))[0]
            exchange.labels = with_own_labels(exchange.labels, body)
            exchange.raw = await computed(is_aside, without_own_members, exchange.endpoint, body, exchange.headers)
        if exchange.guards:
            is_visitor = self._is_visitor(key, exchange)
            await filter_request(exchange, self._shared, self._settings.body_bytes_max, is_visitor=is_visitor)
        controls = controls_of(exchange.headers)
        is_seen = len(exchange.raw) in self._memo_sizes and not controls.no_store
        digest = await computed(len(exchange.raw) > LARGE_BYTES, _digest, exchange, controls) if is_seen else b""
        remembered = self._memo.get(digest) if is_seen and not controls.no_cache else None
        if remembered is not None and remembered.rights == _rights_of(key):
            parsed = remembered.parsed
            cache_key = remembered.cache_key
            if remembered.customer:
                exchange.labels = with_customer(exchange.labels, remembered.customer)
            exchange.set_request(parsed)
            allowed = self._admission.check(key, parsed.model, parsed.route, exchange.scope, exchange.headers)
            hit = self._store.get(cache_key, now_ms(), controls.age_ms_max) if allowed is parsed.route else None
            if hit is not None and hit[0].can_be(stream=parsed.stream):
                await self.delivery.hit(exchange, parsed, *hit)
                return
        for may_move in (True, False):
            try:
                call, parsed = await self._parse(exchange, key, controls, digest)
                await self._deliver(exchange, key, call, parsed, controls)
                return
            except ApiError as error:
                can_repeat = may_move and not exchange.has_begun and not exchange.is_stranger
                if not can_repeat or not await self.search.move(key.tenant, exchange.model, error):
                    raise

    async def _admit(self, exchange: Exchange) -> Key:
        """Identify the key, read the body into `exchange.raw`, and count the request against the key's limits."""
        headers = exchange.headers
        if (content_type := headers.get(b"content-type", b"")) != b"application/json":
            kind = media_type_of(content_type)
            exchange.is_form = kind == "multipart/form-data" and exchange.endpoint in RELAYED
            if not exchange.is_form and not kind.startswith("application/json"):
                raise ApiError(415, "unsupported_media_type", "send the request as application/json")
        try:
            key = self._admission.identify(headers, exchange.scope.get(TENANT), exchange.scope)
        except UnknownSecretError:
            key = await self._admission.authenticate(headers, exchange.scope, exchange.scope.get(TENANT))
        exchange.key, exchange.team = key.tenant, key.team_name
        exchange.labels = labels_in_headers(headers)
        exchange.is_stranger = key.tenant == VISITORS
        filters = self._filters
        if filters is not None and (filters.required or filters.calls.extensions.names):
            exchange.guards = filters.of(key)
        bytes_max = self._settings.body_bytes_max
        raw = await read_body(exchange.receive, bytes_max)
        if b"content-encoding" in headers:
            exchange.raw = await computed(len(raw) > PACKED_BYTES_LARGE, decoded, raw, headers, bytes_max)
        else:
            exchange.raw = decoded(raw, headers, bytes_max)
        if key.has_limits:
            # A client that leaves meanwhile is noticed by the engine, or when the answer's turn comes.
            await self._charge(exchange, key)
        if filters is not None and exchange.guards:
            # A reload may have changed them while the body arrived.
            exchange.guards = await filters.ready_for(key)
        return key

    def _charge(self, exchange: Exchange, key: Key) -> Awaitable[None]:
        """Count the request against the key's rates. Its answer says what is left of them."""
        if has_allowance(key):
            is_anthropic = exchange.endpoint.startswith("messages") or b"anthropic-version" in exchange.headers
            exchange.allowance = AllowanceHeaders(exchange.send, self._limits, key, is_anthropic)
            exchange.send = exchange.allowance.send
        return self._limits.charge(key, now_ms())

    async def _parse(
        self, exchange: Exchange, key: Key, controls: Controls, digest: bytes
    ) -> tuple[Call, ParsedRequest]:
        """Parse the body, check that the key may use what it names, and build the call."""
        headers = exchange.headers
        rights = _rights_of(key)
        is_aside = is_large(exchange.raw)
        body, raw, names_file = await computed(is_aside, body_of, exchange)
        if customer := customer_in(body):
            exchange.labels = with_customer(exchange.labels, customer)
        exchange.model = self.search.meant(key.tenant, requested_model(exchange.endpoint, body, headers))
        if self._check_body is not None:
            self._check_body(exchange, body)
        name = exchange.model
        route = self._targets.resolve(name) if exchange.is_stranger else await self.search.resolve(name)
        self._targets.require_prices(route)
        route = self._admission.check(key, exchange.model, route, exchange.scope, headers)
        if self._settings.litellm_requests and ("fallbacks" in body or "disable_fallbacks" in body):
            check = partial(self._admission.check, key, scope=exchange.scope, headers=headers)
            route = with_own_fallbacks(route, body, lambda other: check(other, self._targets.resolve(other)))
            self._targets.require_prices(route)
            raw = await computed(is_aside, normal_form, body)
        self._admission.check_fallbacks(key, body, is_confined=self._targets.confines(route))
        if exchange.endpoint == "messages" and "tools" in body:
            self._check_advisors(exchange, key, route, body)
        if names_file and not self._is_visitor(key, exchange):
            bytes_max = self._settings.body_bytes_max
            if await inline_files(body, key.tenant, self._read_file, bytes_max, is_large=is_aside):
                raw = await computed(True, normal_form, body)
                is_aside = is_large(raw)
        read = await computed(is_aside, read_conversation, exchange, key, route, body, raw, controls, self._settings)
        parsed = read.parsed
        uses_state = names_file or read.touches_state
        # The meaning of these requests depends on more than their bytes and their key's rights.
        is_personal = uses_state or read.names_objects or route.strategy == "canary" or route.is_of_client
        if parsed.key is not None and not is_personal and TENANT not in exchange.scope:
            digest = digest or await computed(is_aside, _digest, exchange, controls)
            self._remember(digest, len(exchange.raw), _Remembered(parsed, parsed.key, rights, customer))
        exchange.set_request(parsed)
        call = self._call(exchange, key, body, raw, parsed, read.media)
        call.sticky = read.sticky
        call.is_large = is_aside
        is_slow = is_aside or (bool(read.media) and not has_picture_reader())
        call.prompt_tokens = await computed(is_slow, estimate_prompt, body, raw, read.media)
        if uses_state:
            self._check_storage(key, exchange, body)
            is_visitor = self._is_visitor(key, exchange)
            await self._responses.prepare(call, is_granted=key.may_name, is_visitor=is_visitor, names_file=names_file)
        return call, parsed

    async def _deliver(
        self, exchange: Exchange, key: Key, call: Call, parsed: ParsedRequest, controls: Controls
    ) -> None:
        customer = call.labels.customer
        if key.has_subaccounts:
            is_decided_early = call.body.get("background") or has_free_part(call)
            await self._limits.read_spend(key, customer, if_spent=not is_decided_early)
        if len(call.route.members) > 1 and key.is_spent(customer):
            call.route = free_part(call)
        if controls.only_if_cached:
            await self._only_from_cache(exchange, call, parsed, controls)
            return
        if call.route.shadow is not None:
            self._start_shadow(call)
        if exchange.endpoint in COUNTED:
            await self._count(exchange, call, parsed)
        elif exchange.endpoint == "responses" and call.body.get("background"):
            if key.has_budget and cost_max(call):
                check_budgets(key.payers(customer))
            await self._in_background(exchange, call, parsed)
        elif parsed.key is None:
            exchange.cache = "bypass"
            await self.delivery.solo(exchange, call, parsed)
        else:
            await self._through_cache(exchange, parsed.key, call, parsed, controls)

    async def _only_from_cache(self, exchange: Exchange, call: Call, parsed: ParsedRequest, controls: Controls) -> None:
        """Serve a request that must not reach a provider, not even as a shadow copy."""
        if parsed.key is None:
            message = f"This request does not use the cache. The reason is {parsed.bypass_reason!r}."
            raise ApiError(504, "not_cached", message, should_retry=False)
        await self._through_cache(exchange, parsed.key, call, parsed, controls)

    def _is_visitor(self, key: Key, exchange: Exchange) -> bool:
        """Whether the caller has no key and is not the administrator."""
        return key.is_open and not self._admission.may_spend(exchange.scope, exchange.headers)

    def _check_advisors(self, exchange: Exchange, key: Key, route: Route, body: dict[str, Any]) -> None:
        """An advisor is a second model, so the key must be allowed to use it too."""
        for tool in advisors_in(body):
            group = self._targets.groups.get(name := str(tool["model"]))
            is_offered = group is not None and any(each.model.partition("/")[2] == name for each in group.targets)
            for target in (each.target for each in route.members if "claude" in each.target.traits):
                advisor = self._targets.resolve(f"{target.provider.name}/{name}", is_offered=is_offered)
                self._admission.check(key, name, advisor, exchange.scope, exchange.headers)

    def _check_storage(self, key: Key, exchange: Exchange, body: dict[str, Any]) -> None:
        is_stored = exchange.endpoint == "responses" and body.get("store") is not False
        if is_stored and len(exchange.raw) > VISITOR_STORED_BYTES_MAX and self._is_visitor(key, exchange):
            message = f"Without a key, a stored request may have {VISITOR_STORED_BYTES_MAX} bytes. Send store: false."
            raise ApiError(413, "request_too_large", message, param="store")

    async def _in_background(self, exchange: Exchange, call: Call, parsed: ParsedRequest) -> None:
        nursery = self.delivery.nursery
        assert nursery is not None, "the plugin's task is running"
        background = self._responses.background
        if parsed.stream:
            await self.delivery.follow(exchange, background.stream(call, self._pipeline, nursery), parsed)
            return
        document = await background.begin(call, self._pipeline, nursery)
        exchange.status, exchange.served_by, call.after_bill = 200, call, []
        await send_whole(exchange.send, to_json(document), ())

    async def _count(self, exchange: Exchange, call: Call, parsed: ParsedRequest) -> None:
        """Ask a provider to count a request's tokens, or estimate them if none can in time."""
        call.deadline_s = min(call.deadline_s, trio.current_time() + self._settings.clocks.first_token)
        try:
            await self.delivery.solo(exchange, call, parsed)
        except ApiError as error:
            if error.status == 400 and error.code is None:
                raise
            endpoint = COUNTED[exchange.endpoint]
            whole = call.body if call.state is None else await computed(call.is_large, call.state.whole, call.body)
            body = count_document(endpoint, await computed(call.is_large, estimated, endpoint, whole))
            exchange.status = 200
            await send_whole(exchange.send, body, ((b"x-quartet-estimated", b"true"),))

    async def _through_cache(
        self, exchange: Exchange, key: bytes, call: Call, parsed: ParsedRequest, controls: Controls
    ) -> None:
        probe: Probe | None = None
        meaning = parsed.meaning
        if len(call.route.members) < len(parsed.route.members):
            # The key's budget is spent. It gets the answers that it has paid for, and those of free targets stay apart.
            if controls.no_cache:
                self._store.memory.remove(key)
                await self._store.forget_elsewhere(key)
            elif await self._answered_exactly(exchange, key, call, parsed, controls):
                return
            key = narrowed_key(key, call.route.meaning)
            meaning += call.route.meaning
        if not controls.no_cache:
            if await self._answered_exactly(exchange, key, call, parsed, controls):
                return
            if self._semantic is not None:
                question = await computed(call.is_large, question_of, call.endpoint, call.tenant, meaning, call.body)
                probe = None if question is None else await self._semantic.probe(question)
                if probe is not None and await self._answered_alike(self._semantic, probe, exchange, parsed, controls):
                    return
        if controls.only_if_cached:
            message = "The answer is not in the cache. Send the request without Cache-Control: only-if-cached."
            raise ApiError(504, "not_cached", message, should_retry=False)
        if controls.no_cache:
            await self._store.forget_elsewhere(key)
        single_flight = self._settings.cache.single_flight and not self._is_on_another_budget(key, call)
        await self.delivery.shared(exchange, key, call, parsed, single_flight=single_flight)
        if self._semantic is not None and probe is not None and self._store.get(key, now_ms(), None) is not None:
            self._semantic.remember(probe, key)

    def _is_on_another_budget(self, cache_key: bytes, call: Call) -> bool:
        """Whether another customer's budget can still refuse or delay the flight that this call would join."""
        flight = self.delivery.flights.get(cache_key)
        if flight is None or flight.meta is not None or flight.call.labels.customer == call.labels.customer:
            return False
        key = self._admission.with_id(call.tenant)
        return key is not None and key.customer_named is not None

    async def _answered_exactly(
        self, exchange: Exchange, key: bytes, call: Call, parsed: ParsedRequest, controls: Controls
    ) -> bool:
        """Serve the answer with this key, if there is one."""
        hit = await self._store.find(key, now_ms(), controls.age_ms_max)
        if hit is None or not hit[0].can_be(stream=parsed.stream):
            return False
        await self.delivery.hit(exchange, parsed, *hit, copy=copy_for(call.state, call.body))
        return True

    async def _answered_alike(
        self, semantic: SemanticCache, probe: Probe, exchange: Exchange, parsed: ParsedRequest, controls: Controls
    ) -> bool:
        """Serve the answer to a question that means the same, if there is one still."""
        if probe.similar is None:
            return False
        hit = await self._store.find(probe.similar, now_ms(), controls.age_ms_max)
        if hit is None:
            semantic.forget(probe)
            return False
        if not hit[0].can_be(stream=parsed.stream):
            return False
        semantic.hit_count += 1
        await self.delivery.hit(exchange, parsed, *hit, cosine=probe.cosine)
        return True

    def _remember(self, digest: bytes, size_bytes: int, remembered: _Remembered) -> None:
        self._memo[digest] = remembered
        if len(self._memo_sizes) >= MEMO_MAX:
            self._memo_sizes.clear()
        self._memo_sizes.add(size_bytes)

    def _call(
        self, exchange: Exchange, key: Key, body: dict[str, Any], raw: bytes, parsed: ParsedRequest, media: Media
    ) -> Call:
        headers = exchange.headers
        route = parsed.route
        deadline_s = trio.current_time() + self._settings.clocks.total
        # A class takes keywords several times as slowly as assignments.
        call = Call(exchange.request_id, exchange.endpoint, route, body, raw, parsed.stream, key.tenant, deadline_s)
        call.team = key.team_name
        call.group = route.name if route.name in self._targets.groups else ""
        call.labels = exchange.labels
        call.forwarded = forwarded_of(headers)
        call.media = media
        call.issuers = None if route.is_simulated else self._responses.store.issuers
        call.targets = self._targets
        call.reserve = self._limits.reserver(key, exchange.labels.customer)
        call.is_repeat = headers.get(b"x-stainless-retry-count", b"0") != b"0"
        call.expects_events = expects_events(exchange.endpoint, body, route)
        if exchange.endpoint != "responses" or not body.get("background"):
            call.client_timeout_s = client_timeout_of(headers)
        if call.reserve is not None:
            call.wait_s = min(self._settings.limits.wait, exchange.scope.get(WAIT_S) or patience_s(call))
        return call

    def _start_shadow(self, call: Call) -> None:
        nursery, route = self.delivery.nursery, call.route
        assert route.shadow is not None
        # A shadow would write into the state that the request names.
        if self._shadows < SHADOWS_MAX and nursery is not None and not any(map(call.body.get, STATE_MEMBERS)):
            self._shadows += 1
            copied = Route(f"{route.name}:shadow", (Member(route.shadow),), overrides=route.overrides)
            nursery.start_soon(self._shadow, call, copied)

    async def _shadow(self, call: Call, route: Route) -> None:
        try:
            await send_shadow(self._pipeline, call, route, self._request_log.append_of_shadow)
        finally:
            self._shadows -= 1


def _failures(exchange: Exchange, *, may_quote: bool) -> tuple[FailedAttempt, ...]:
    call = exchange.served_by
    if call is None or not (call.failures or exchange.error):
        return ()
    return failures_of(call, has_failed=bool(exchange.error) and not exchange.provider, may_quote=may_quote)


def _rights_of(key: Key) -> object:
    """All that decides which targets and parameters a key may use. An edit changes it without a reload."""
    return key.models, None if key.team is None else key.team.models, key.has_budget


def _digest(exchange: Exchange, controls: Controls) -> bytes:
    return digest_of_body(exchange.key, exchange.endpoint, variant_of(exchange.headers, controls), exchange.raw)
