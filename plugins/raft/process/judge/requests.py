"""HTTP requests that tell a refusal from an unknown outcome."""

import base64
import http.client
import json
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Any, Final
from urllib.parse import urlsplit

REQUEST_TIMEOUT_S: Final = 4.0
REDIRECTS_MAX: Final = 4
NO_LEADER: Final = "etcdserver: no leader"


class NoAnswer(Exception):
    """A request has no result. It may have had its effect, unless it is `NotTaken`."""


class NotTaken(NoAnswer):
    """A request certainly had no effect."""


class Rejected(Exception):
    """The store calls a request wrong."""


def ask(url: str, method: str, path: str, body: Any = None) -> tuple[int, Any]:
    """Send one request, follow redirects, and return the status and the JSON. Raises NoAnswer."""
    target = url + path
    for _ in range(REDIRECTS_MAX):
        with _answer(target, method, body) as answer:
            text = answer.read()
        if answer.status != 307:
            return answer.status, json.loads(text)
        target = answer.headers["location"]
    raise NotTaken("the nodes redirect in a circle")


def call(url: str, name: str, **fields: Any) -> Any:
    """Make one call of etcd's API. Raises NoAnswer, Rejected."""
    status, answer = ask(url, "POST", f"/v3/{name}", fields)
    error = answer.get("error")
    if status == 200 and error is None:
        return answer
    if isinstance(error, dict):  # The streaming calls report an error within a 200.
        status, error = error["http_code"], error["message"]
    if error == NO_LEADER:
        raise NotTaken(error)
    raise NoAnswer(error) if status in (503, 504) else Rejected(f"{name} {fields}: {status} {answer}")


def stream(url: str, name: str, **fields: Any) -> Iterator[Any]:
    """Yield the messages of a streaming call. Raises NoAnswer when it breaks or falls silent."""
    with _answer(f"{url}/v3/{name}", "POST", fields) as answer:
        while (line := answer.readline()).endswith(b"\n"):
            yield json.loads(line)


def encoded(text: str) -> str:
    """A key or a value as etcd's JSON has it."""
    return base64.b64encode(text.encode()).decode()


def decoded(text: str) -> str:
    """The inverse of `encoded`."""
    return base64.b64decode(text).decode()


@contextmanager
def _answer(url: str, method: str, body: Any) -> Iterator[http.client.HTTPResponse]:
    target = urlsplit(url)
    with closing(http.client.HTTPConnection(target.netloc, timeout=REQUEST_TIMEOUT_S)) as connection:
        try:
            connection.connect()
        except OSError as error:
            raise NotTaken(str(error)) from error
        try:
            data = None if body is None else json.dumps(body).encode()
            connection.request(method, target.path, data, {"content-type": "application/json"})
            with connection.getresponse() as answer:
                yield answer
        except (OSError, http.client.HTTPException) as error:
            raise NoAnswer(str(error)) from error
