"""Passwords verify against new hashes and against those that releases have stored."""

import threading
import unicodedata

import pytest
import trio
import trio.testing

from host.api import HttpProblem, PasswordHasher, hash_password, is_password
from host.base import passwords

PASSWORD = "grüne Wiese"
RELEASED = {
    "frontrow": "3b8b1044257b07732609ad3be5f893dc2092a315b3e8dcd5d9472f54441d2667dd5b18afab33ce24"
    "6839427dc985e7e88ac0ce3b776233042c578e09fba61862640633be7bb07b387dbd6e83a1976ca5",
    "liveboard": "9f355fa0a0375fd24a8e21b5af36aed2150fd240b2ff36771b8811f496e3299379786de62986792b"
    "c4ce3f0931e88eb3466e669e38919f845d78394b605b86ef3b803c6f380eee75763b29df8b16e053",
}
"""The code of the last release made these hashes."""


@pytest.mark.parametrize("plugin", RELEASED)
async def test_a_hash_of_a_release_still_verifies(plugin: str) -> None:
    kept = bytes.fromhex(RELEASED[plugin])
    assert await PasswordHasher().matches(PASSWORD, kept)
    assert not is_password("grune Wiese", kept)


def test_a_password_is_stored_as_sent_and_matches_in_both_spellings() -> None:
    decomposed = unicodedata.normalize("NFD", PASSWORD)
    assert is_password(decomposed, bytes.fromhex(RELEASED["frontrow"]))
    kept = hash_password(decomposed)
    assert is_password(PASSWORD, kept)
    # Earlier releases try only the form that was sent.
    assert kept == passwords._salted(kept[:16], decomposed)


async def test_each_hash_has_its_own_salt() -> None:
    kept = await PasswordHasher().hash(PASSWORD)
    assert is_password(PASSWORD, kept)
    assert kept != hash_password(PASSWORD)


async def test_an_unknown_user_costs_a_hash_and_never_matches(monkeypatch: pytest.MonkeyPatch) -> None:
    hashed: list[str] = []
    monkeypatch.setattr(passwords, "_salted", lambda salt, password: hashed.append(password) or salt + bytes(64))
    assert not await PasswordHasher().matches("", None)
    assert hashed == [""]


async def test_a_full_queue_is_answered_with_503(monkeypatch: pytest.MonkeyPatch) -> None:
    released = threading.Event()
    monkeypatch.setattr(passwords, "_salted", lambda salt, password: released.wait(30))
    hasher = PasswordHasher(at_once=1, waiting_max=1)
    async with trio.open_nursery() as nursery:
        try:
            for _ in range(2):
                nursery.start_soon(hasher.hash, PASSWORD)
                await trio.testing.wait_all_tasks_blocked()
            with pytest.raises(HttpProblem) as refused:
                await hasher.matches(PASSWORD, None)
        finally:
            released.set()
    assert (refused.value.status, refused.value.headers) == (503, {"Retry-After": "1"})
