"""Posts one message to the webhook. The address is a secret, so no error has any part of it."""

import re
import time
from typing import Final

import httpx
import trio

from host.api import HostError, Secret, open_outbound_client
from plugins.gateway.core.retry import parse_retry_after

POST_S_MAX: Final = 10.0
_ERROR_CODE: Final = re.compile(rb"[a-z]{1,20}(_[a-z]{1,20}){1,5}")
"""Slack's errors, such as `channel_is_archived`. Any other body might quote the address."""


class NotDelivered(HostError):
    """The webhook has not confirmed a message. `wait_s` is the pause that it asks for, or 0."""

    def __init__(self, reason: str, wait_s: float = 0.0) -> None:
        super().__init__(f"The webhook of plugins.gateway.alert_webhook {reason}.")
        self.wait_s = wait_s


async def post(address: Secret, message: str) -> None:
    """Send JSON, and follow no redirect. Raises `NotDelivered` unless the status is 2xx."""
    headers = {"content-type": "application/json", "accept-encoding": "identity"}
    try:
        with trio.fail_after(POST_S_MAX):
            async with (
                open_outbound_client() as client,
                client.stream("POST", address.reveal(), content=message, headers=headers) as answer,
            ):
                if answer.is_success:
                    return
                code = await _error_code(answer)
    except trio.TooSlowError, httpx.TimeoutException:
        raise NotDelivered("did not answer in time") from None
    except (OSError, httpx.HTTPError, httpx.InvalidURL) as error:
        raise NotDelivered(f"cannot be reached ({type(error).__name__})") from None
    wait_s = parse_retry_after(answer.headers.raw, time.time())
    raise NotDelivered(f"answered {answer.status_code} {code}".rstrip(), wait_s or 0.0)


async def _error_code(answer: httpx.Response) -> str:
    start = b""
    async for part in answer.aiter_raw():
        start = (start + part)[:200]
    return start.decode() if _ERROR_CODE.fullmatch(start) else ""
