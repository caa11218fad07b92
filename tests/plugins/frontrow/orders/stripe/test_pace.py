"""Calls keep Stripe's rate limit, buyers go first, and a limited call is repeated under its key."""

from collections import Counter

import httpx
import pytest
import trio

from host.api import OutcomeUnknown
from plugins.frontrow.orders.payments import in_background
from plugins.frontrow.orders.stripe.api import PATIENCE_S, StripeApi

SESSIONS = "/v1/checkout/sessions"


class LimitedStripe:
    """Takes 25 requests in any second at each endpoint."""

    def __init__(self, per_second=25):
        self.per_second = per_second
        self.taken = []
        self.limited = []

    def api(self):
        return StripeApi(httpx.AsyncClient(transport=httpx.MockTransport(self._answer)), "http://stripe.test", "key", 1)

    def _answer(self, request):
        endpoint = request.method, request.url.path.partition("/cs_")[0]
        recent = [each for each, at in self.taken if each == endpoint and at > trio.current_time() - 1]
        if len(recent) >= self.per_second:
            self.limited.append(request.headers.get("idempotency-key"))
            return httpx.Response(429, json={"error": {"code": "rate_limit"}})
        self.taken.append((endpoint, trio.current_time()))
        return httpx.Response(200, json={"key": request.headers.get("idempotency-key")})


async def test_a_rush_meets_no_limit_and_other_endpoints_do_not_wait(autojump_clock):
    stripe = LimitedStripe()
    api = stripe.api()
    async with trio.open_nursery() as nursery:
        for number in range(100):
            nursery.start_soon(api.post, SESSIONS, str(number), {})
            nursery.start_soon(api.get, f"{SESSIONS}/cs_{number}")
    assert (len(stripe.taken), stripe.limited, trio.current_time()) == (200, [], 3)


async def test_buyers_do_not_wait_for_work_in_the_background(autojump_clock):
    stripe = LimitedStripe()
    api = stripe.api()
    async with trio.open_nursery() as nursery:
        with in_background():
            for number in range(200):
                nursery.start_soon(api.get, f"{SESSIONS}/cs_{number}")
        await trio.sleep(1.5)
        for number in range(5):
            await api.get(f"{SESSIONS}/cs_{number}")
        assert trio.current_time() == 1.5
        async with trio.open_nursery() as rush:
            for number in range(100):
                rush.start_soon(api.get, f"{SESSIONS}/cs_{number}")
        assert trio.current_time() <= 1.5 + 100 / 25
    assert (len(stripe.taken), stripe.limited) == (305, [])


async def test_workers_that_share_the_limit_repeat_each_call_under_its_key(autojump_clock):
    stripe = LimitedStripe()
    workers = [stripe.api() for _ in range(4)]
    answered = Counter()

    async def pay(number):
        answer = await workers[number % 4].post(SESSIONS, f"buyer-{number}", {})
        answered[answer["key"]] += 1

    async with trio.open_nursery() as nursery:
        for number in range(120):
            nursery.start_soon(pay, number)
    assert answered == Counter(f"buyer-{number}" for number in range(120))
    assert set() < set(stripe.limited) <= set(answered)


async def test_a_call_gives_up_before_its_request_would(autojump_clock):
    with pytest.raises(OutcomeUnknown, match="rate limit"):
        await LimitedStripe(per_second=0).api().post(SESSIONS, "once", {})
    assert trio.current_time() == pytest.approx(PATIENCE_S)
