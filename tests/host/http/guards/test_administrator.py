"""Who administers the host: the admin token, and what wrong tokens come to."""

import hmac
from types import SimpleNamespace

import pytest

from host.base.errors import HttpProblem
from host.http.guards import administrator
from host.http.guards.administrator import AdminGuard
from host.http.guards.client_limiter import GUESSES

TOKEN = "a-token-that-nobody-guesses"
SCRAPER = "a-token-for-the-metrics"
HERE = ((b"host", b"127.0.0.1:8000"),)


def scope(*headers: tuple[bytes, bytes], client: str = "127.0.0.1", version: str = "1.1") -> dict[str, object]:
    return {"type": "http", "http_version": version, "headers": list(headers), "client": (client, 1)}


def bearer(token: bytes, client: str = "127.0.0.1") -> dict[str, object]:
    return scope((b"authorization", b"Bearer " + token), client=client)


def admin_guard(token, **options):
    return AdminGuard(token, SCRAPER, **options).authorize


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
def test_the_token_decides_also_on_the_hosts_own_machine(value: bytes | None, status: int) -> None:
    authorize = admin_guard("secret")
    asked = scope(*HERE) if value is None else scope(*HERE, (b"authorization", value))
    if not status:
        authorize(asked)
        return
    with pytest.raises(HttpProblem) as caught:
        authorize(asked)
    assert caught.value.status == status
    assert caught.value.headers == {"WWW-Authenticate": 'Bearer realm="admin"'}


@pytest.mark.parametrize(("token", "is_exempt"), [(TOKEN, True), ("secret", False)])
def test_rate_limits_do_not_reveal_a_token_that_can_be_guessed(token, is_exempt):
    guard = AdminGuard(token, SCRAPER)
    right, wrong = bearer(token.encode()), bearer(b"wrong")
    assert guard.is_exempt(right, dict(right["headers"])) is is_exempt
    assert not guard.is_exempt(wrong, dict(wrong["headers"]))


def test_wrong_tokens_are_limited_for_each_client() -> None:
    authorize = admin_guard("secret")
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
    for authorize in [admin_guard("secret", workers=2) for _ in range(2)] * GUESSES.burst:
        with pytest.raises(HttpProblem) as caught:
            authorize(bearer(b"wrong", "203.0.113.9"))
        statuses.append(caught.value.status)
    assert statuses.count(403) == GUESSES.burst


def test_a_long_token_is_taken_whatever_others_at_the_same_address_guess() -> None:
    authorize = admin_guard(TOKEN)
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
    authorize = admin_guard("secret")
    authorize(bearer(b"secret"))
    for shown in (b"s", b"secre", b"secretly", b"\xff"):
        with pytest.raises(HttpProblem, match="403"):
            authorize(bearer(shown))
    assert compared == [(shown, b"secret") for shown in (b"secret", b"s", b"secre", b"secretly", b"\xff")]
