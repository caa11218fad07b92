"""For `quartet doctor`: checks whether the running host treats a visitor as an administrator."""

from typing import Final, NamedTuple

import httpx
import trio

from host.config.settings import Settings
from host.http.client.transport import open_client
from host.running_host import open_host_client

PATH: Final = "/-/admin"
TIMEOUT_S: Final = 5.0


class Answers(NamedTuple):
    """The statuses that came without a token, with a wrong one, and with the configured one."""

    without: int
    wrong: int
    right: int


def ask(settings: Settings, url: str = "") -> Answers | None:
    """Probe the running host at `url`, or else at its listen address. Return None if unreachable."""
    return trio.run(_ask, settings, url)


def fault_in(answers: Answers, *, has_token: bool, is_public: bool) -> str:
    """Describe any fault in the responses. `is_public`: the address alone must not grant admin access."""
    if 404 in answers:
        return "it is not this host that answers"
    if 200 in answers[:2] and (is_public or has_token):
        return "everybody is an administrator"
    if has_token and answers.right != 200:
        return "the admin token is refused"
    return ""


async def _ask(settings: Settings, url: str) -> Answers | None:
    token = settings.admin.token
    shown = ("", "Bearer not-the-token", f"Bearer {token.reveal()}" if token else "")
    headers = [{"authorization": value} if value else {} for value in shown]
    # Without headers of its own, which would show the token each time.
    client = open_client(base_url=url) if url else open_host_client(settings, headers={})
    try:
        async with client:
            return Answers(*[(await client.get(PATH, headers=own, timeout=TIMEOUT_S)).status_code for own in headers])
    except (httpx.HTTPError, httpx.InvalidURL, OSError):
        return None
