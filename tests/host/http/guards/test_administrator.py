"""Who administers the host: the admin token, this machine's user without one, and what wrong tokens come to."""

import hmac
from types import SimpleNamespace

import pytest

from host.base.errors import HttpProblem
from host.http.guards import administrator
from host.http.guards.administrator import admin_guard
from host.http.guards.client_limiter import GUESSES

TOKEN = "a-token-that-nobody-guesses"
HERE = ((b"host", b"127.0.0.1:8000"),)


def scope(*headers: tuple[bytes, bytes], client: str = "127.0.0.1", version: str = "1.1") -> dict[str, object]:
    return {"type": "http", "http_version": version, "headers": list(headers), "client": (client, 1)}


def bearer(token: bytes, client: str = "127.0.0.1") -> dict[str, object]:
    return scope((b"authorization", b"Bearer " + token), client=client)


@pytest.mark.parametrize("host", [b"127.0.0.1:8000", b"localhost:8000", b"quartet.localhost", b"[::1]:8000"])
def test_without_a_token_this_machines_user_is_the_administrator(host: bytes) -> None:
    authorize = admin_guard(None, trusts_machine=True)
    authorize(scope((b"host", host)))
    authorize(scope((b"host", host), (b"origin", b"http://" + host), (b"sec-fetch-site", b"same-origin")))


@pytest.mark.parametrize(
    "headers",
    [
        (*HERE, (b"x-forwarded-for", b"203.0.113.9")),
        (*HERE, (b"x-forwarded-proto", b"https")),
        (*HERE, (b"forwarded", b"for=203.0.113.9")),
        (*HERE, (b"via", b"1.1 proxy")),
        (*HERE, (b"x-real-ip", b"203.0.113.9")),
        (*HERE, (b"cf-connecting-ip", b"203.0.113.9")),
        ((b"host", b"quartet.example"),),
        ((b"host", b"203.0.113.5"),),
        (*HERE, (b"origin", b"https://app.example")),
        (*HERE, (b"origin", b"http://127.0.0.1:3000")),
        (*HERE, (b"origin", b"null")),
        (*HERE, (b"sec-fetch-site", b"cross-site")),
        (*HERE, (b"sec-fetch-site", b"same-site")),
    ],
)
def test_a_trace_of_a_proxy_or_of_another_sites_page_is_no_administrators(headers: tuple[tuple[bytes, bytes]]) -> None:
    with pytest.raises(HttpProblem, match="403"):
        admin_guard(None, trusts_machine=True)(scope(*headers))


def test_a_proxy_is_known_by_its_old_http() -> None:
    with pytest.raises(HttpProblem, match="403"):
        admin_guard(None, trusts_machine=True)(scope(*HERE, version="1.0"))


@pytest.mark.parametrize("trusts_machine", [True, False])
@pytest.mark.parametrize(
    ("value", "status"),
    [
        (None, 401),
        (b"", 401),
        (b"Bearer ", 401),
        (b"Basic c2VjcmV0", 401),
        (b"Bearer wrong", 403),
        (b"Bearer secre", 403),
        (b"Bearer secret ", 0),
        (b"bearer secret", 0),
        (b"Bearer secret", 0),
    ],
)
def test_with_a_token_the_token_decides(value: bytes | None, status: int, trusts_machine: bool) -> None:
    authorize = admin_guard("secret", trusts_machine=trusts_machine)
    asked = scope(*HERE) if value is None else scope(*HERE, (b"authorization", value))
    if not status:
        authorize(asked)
        return
    with pytest.raises(HttpProblem) as caught:
        authorize(asked)
    assert caught.value.status == status
    assert caught.value.headers == {"WWW-Authenticate": 'Bearer realm="admin"'}


def test_without_a_token_where_others_are_let_in_nobody_is_the_administrator() -> None:
    for token in (None, ""):
        with pytest.raises(HttpProblem, match="403"):
            admin_guard(token, trusts_machine=False)(scope((b"authorization", b"Bearer ")))


def test_wrong_tokens_are_limited_for_each_client() -> None:
    authorize = admin_guard("secret", trusts_machine=False)
    for _ in range(GUESSES.burst):
        with pytest.raises(HttpProblem, match="403"):
            authorize(bearer(b"wrong", "203.0.113.9"))
    for token in (b"wrong", b"secret"):
        with pytest.raises(HttpProblem) as caught:
            authorize(bearer(token, "203.0.113.9"))
        assert caught.value.status == 429
        assert 0 < int(caught.value.headers["Retry-After"]) <= 1 / GUESSES.per_s
    authorize(bearer(b"secret", "203.0.113.10"))


def test_workers_share_the_limit_on_wrong_tokens() -> None:
    statuses = []
    for authorize in [admin_guard("secret", trusts_machine=False, workers=2) for _ in range(2)] * GUESSES.burst:
        with pytest.raises(HttpProblem) as caught:
            authorize(bearer(b"wrong", "203.0.113.9"))
        statuses.append(caught.value.status)
    assert statuses.count(403) == GUESSES.burst


def test_a_long_token_is_taken_whatever_others_at_the_same_address_guess() -> None:
    authorize = admin_guard(TOKEN, trusts_machine=False)
    statuses = []
    for _ in range(GUESSES.burst + 1):
        with pytest.raises(HttpProblem) as caught:
            authorize(bearer(b"wrong"))
        statuses.append(caught.value.status)
    assert statuses == [403] * GUESSES.burst + [429]
    authorize(bearer(TOKEN.encode()))


def test_the_admin_token_is_compared_in_constant_time(monkeypatch: pytest.MonkeyPatch) -> None:
    compared: list[tuple[bytes, bytes]] = []

    def compare(shown: bytes, expected: bytes) -> bool:
        compared.append((shown, expected))
        return hmac.compare_digest(shown, expected)

    monkeypatch.setattr(administrator, "hmac", SimpleNamespace(compare_digest=compare))
    authorize = admin_guard("secret", trusts_machine=False)
    authorize(bearer(b"secret"))
    for shown in (b"s", b"secre", b"secretly", b"\xff"):
        with pytest.raises(HttpProblem, match="403"):
            authorize(bearer(shown))
    assert compared == [(shown, b"secret") for shown in (b"secret", b"s", b"secre", b"secretly", b"\xff")]
