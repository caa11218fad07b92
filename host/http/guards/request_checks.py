"""The dispatcher's own request checks: size, framing, target and body."""

from collections.abc import Mapping

from host.base.errors import HttpProblem
from host.descriptors import Message, Receive, Scope
from host.http.server.limits import Limits


def check_size(scope: Scope, limits: Limits) -> None:
    """Refuse too many headers, and a target that is too long."""
    if len(scope["headers"]) > limits.header_count_max:
        raise HttpProblem(431, f"there are more than {limits.header_count_max} headers")
    if len(scope.get("raw_path") or scope["path"]) + len(scope["query_string"]) > limits.target_bytes_max:
        raise HttpProblem(414, f"path and query are longer than {limits.target_bytes_max} bytes")


def check_framing(headers: Mapping[bytes, bytes]) -> None:
    """Reject a body with two lengths, and process nothing after it (RFC 9112 §6.1).

    "A server MAY reject a request that contains both Content-Length and Transfer-Encoding [...]. Regardless, the server
    MUST close the connection after responding to such a request to avoid the potential attacks": what a proxy takes
    for the body, this host might take for the next request.
    """
    if b"transfer-encoding" in headers and b"content-length" in headers:
        close = {"Connection": "close"}
        raise HttpProblem(400, "the request has both a Content-Length and a Transfer-Encoding", headers=close)


def normal_path(scope: Scope, headers: Mapping[bytes, bytes]) -> str:
    """The path to look up. The absolute form (RFC 9112 §3.2.2) is reduced to its path in the scope itself."""
    path: str = scope["path"]
    if path.startswith("/"):
        return path
    if path == "*" and scope.get("method") == "OPTIONS":
        scope["path"] = "/"
        return "/"
    scheme, separator, rest = path.partition("://")
    authority, slash, tail = rest.partition("/")
    host = headers.get(b"host", b"").decode("latin-1")
    if not separator or scheme.lower() not in ("http", "https") or authority.lower() != host.lower():
        raise HttpProblem(400, "the request's target is neither a path nor an address of this host")
    scope["path"] = slash + tail or "/"
    raw: bytes = scope.get("raw_path") or b""
    scope["raw_path"] = b"/" + raw.partition(b"://")[2].partition(b"/")[2]
    return str(scope["path"])


def limit_body(receive: Receive, headers: Mapping[bytes, bytes], scope: Scope, bytes_max: int) -> Receive:
    """Hold the body to its limit. An engine never hands on more than a Content-Length announces."""
    length = headers.get(b"content-length")
    if length is not None:
        if not length.isdigit():
            raise HttpProblem(400, "Content-Length is not a number")
        if int(length) > bytes_max:
            raise HttpProblem(413, f"the body is larger than {bytes_max} bytes")
        return receive
    if b"transfer-encoding" not in headers and scope["http_version"] in ("1.0", "1.1"):
        return receive
    size = 0

    async def limited_receive() -> Message:
        nonlocal size
        message = await receive()
        size += len(message.get("body", b""))
        if size > bytes_max:
            raise HttpProblem(413, f"the body is larger than {bytes_max} bytes")
        return message

    return limited_receive
