"""For `quartet doctor`: checks whether the running host treats a visitor as an administrator."""

from contextlib import suppress
from typing import Final, NamedTuple

import httpx
import trio

from host.base.errors import HostError
from host.commands.running_host import open_host_client
from host.config.settings import Settings
from host.http.client.proxies import open_outbound_client
from host.sign_in.admin.token import read_token

PATH: Final = "/-/admin"
TIMEOUT_S: Final = 5.0
# What a host answers at PATH. 421: it does not know the name that it was asked by. 429: too many wrong tokens.
_STATUSES: Final = frozenset({200, 401, 403, 421, 429})
# Stands for a 200 with another content than a host's.
_FOREIGN: Final = 0


class Answers(NamedTuple):
    """The statuses that came without a token, with a wrong one, and with the configured one. See also `_FOREIGN`."""

    without: int
    wrong: int
    right: int


def ask(settings: Settings, url: str = "") -> Answers | None:
    """Probe the running host at `url`, or else at its listen address. Return None if unreachable."""
    return trio.run(_ask, settings, url)


def is_foreign(answers: Answers) -> bool:
    """Whether another program answered, or a proxy whose host is down."""
    return not _STATUSES.issuperset(answers)


def fault_in(answers: Answers) -> str:
    """Describe any fault in the responses."""
    if is_foreign(answers):
        return "it is not this host that answers"
    if 200 in answers[:2]:
        return "everybody is an administrator"
    if answers.right != 200:
        return "the admin token is refused"
    return ""


async def _ask(settings: Settings, url: str) -> Answers | None:
    right = ""
    # `check_admin` reports a token that is missing or cannot be read.
    with suppress(HostError):
        right = f"Bearer {read_token(settings)}"
    shown = ("", "Bearer not-the-token", right)
    headers = [{b"authorization": value.encode()} if value else {} for value in shown]
    try:
        # Without headers of its own, which would show the token each time.
        async with open_outbound_client(base_url=url) if url else open_host_client(settings, headers={}) as client:
            return Answers(*[await _status(client, own) for own in headers])
    except httpx.HTTPError, httpx.InvalidURL, OSError, trio.TooSlowError:
        return None


async def _status(client: httpx.AsyncClient, headers: dict[bytes, bytes]) -> int:
    # One deadline for the whole answer: httpx's own applies to each read, and another program may send without end.
    with trio.fail_after(TIMEOUT_S):
        answer = await client.get(PATH, headers=headers)
    if answer.status_code == 200 and b"".join(answer.content.split()) != b'{"administrator":true}':
        return _FOREIGN
    return answer.status_code
