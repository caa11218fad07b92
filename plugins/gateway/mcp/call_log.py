"""Writes the calls of tools into the request log."""

import time
from typing import Final

from mcp.types import CallToolRequestParams
from pydantic_core import to_json

from host.api import Message, Scope
from plugins.gateway.api.http_input import headers_by_name
from plugins.gateway.core.labels import labels_in_headers
from plugins.gateway.keys.admission import Key
from plugins.gateway.request_log.log import RequestLog
from plugins.gateway.telemetry.counters import Record

ENDPOINT: Final = "mcp"
NAME_CHARS_MAX: Final = 128
_JSON: Final = {b"content-type": b"application/json"}


class LoggedCall:
    """One call. Its entry has the tool in place of the model, and the server as the target.

    Until `ended` is called, the call counts as cancelled by its client.
    """

    def __init__(self, log: RequestLog | None, scope: Scope, key: Key, params: CallToolRequestParams) -> None:
        self.server = ""
        self._log = log
        self._request_id = scope.get("quartet.request_id") or "local"
        self._labels = labels_in_headers(headers_by_name(scope["headers"]))
        self._key = key
        self._params = params
        self._began_ns = time.perf_counter_ns()
        self._status, self._error = 499, ""
        self._capture = None if log is None else log.capture(_discard)

    async def ended(self, status: int, error: str, answer: object) -> None:
        """Note the outcome, as the HTTP status that is nearest to it."""
        self._status, self._error = status, error
        if self._capture is not None:
            await self._capture({"type": "http.response.start", "headers": list(_JSON.items())})
            await self._capture({"type": "http.response.body", "body": to_json(answer, exclude_none=True)})

    def write(self) -> None:
        """Append the entry. Arguments and results are in it only if the log keeps bodies."""
        if self._log is None:
            return
        record = Record(
            request_id=self._request_id,
            endpoint=ENDPOINT,
            # Postgres takes no NUL in a text.
            model=self._params.name[:NAME_CHARS_MAX].replace("\0", "\ufffd"),
            provider=self.server,
            status=self._status,
            cache="",
            stream=False,
            attempts=1 if self.server else 0,
            duration_us=(time.perf_counter_ns() - self._began_ns) / 1e3,
            first_token_us=0.0,
            input_tokens=0,
            output_tokens=0,
            key=self._key.name,
            error=self._error,
            at=time.time(),
            team=self._key.team_name,
            target=self.server,
            labels=self._labels,
        )
        arguments = b"" if self._capture is None else to_json(self._params.arguments or {})
        self._log.append(record, _JSON, arguments, self._capture)


async def _discard(message: Message) -> None:
    pass
