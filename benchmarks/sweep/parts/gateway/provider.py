"""A simulated provider that answers at once, without reading a prompt. It also stands in for the alerts' webhook."""

import json
import secrets
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from random import Random
from typing import Any, Final

_RANDOM: Final = Random(3)
_VECTOR: Final = json.dumps([round(_RANDOM.uniform(-0.1, 0.1), 9) for _ in range(1536)]).encode()
_USAGE: Final = {"input_tokens": 5, "output_tokens": 1}
_CHOICE: Final = {
    "index": 0,
    "message": {"role": "assistant", "content": "Yes."},
    "text": "Yes.",
    "finish_reason": "stop",
}
_ANSWERS: Final[dict[str, dict[str, Any]]] = {
    "completions": {"choices": [_CHOICE], "usage": {"prompt_tokens": 5, "completion_tokens": 1}},
    "messages": {"type": "message", "content": [{"type": "text", "text": "Yes."}], "stop_reason": "end_turn"},
    "generateContent": {"candidates": [{"content": {"parts": [{"text": "Yes."}]}, "finishReason": "STOP"}]},
    "responses": {"object": "response", "status": "completed", "output": []},
    "compact": {"object": "response.compaction", "output": []},
    "tokens": {"input_tokens": 5},
    "moderations": {"results": [{"flagged": False}]},
    "rerank": {"results": [{"index": 0, "relevance_score": 0.5}]},
    "": {"text": "Yes.", "data": []},
}
"""By the end of the path."""


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self) -> None:
        with suppress(ConnectionError):
            super().handle()

    def do_POST(self) -> None:
        request = self.rfile.read(int(self.headers.get("content-length", 0)))
        if self.path.endswith("/embeddings"):
            places = range(len(json.loads(request)["input"]))
            items = (b'{"index":%d,"embedding":%b}' % (index, _VECTOR) for index in places)
            body = b'{"data":[%b],"usage":{"prompt_tokens":5}}' % b",".join(items)
        else:
            answer = next(answer for end, answer in _ANSWERS.items() if self.path.endswith(end))
            body = json.dumps({"id": f"resp_{secrets.token_hex(8)}", "usage": _USAGE} | answer).encode()
        self.send_response(200)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self) -> None:
        self.do_POST()

    def log_message(self, format: str, *args: Any) -> None:
        pass


@contextmanager
def open_provider() -> Iterator[str]:
    """Yields its address."""
    with ThreadingHTTPServer(("127.0.0.1", 0), _Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
