"""The errors of the host, one tree rooted in `HostError`.

A message says what went wrong, where, and how to mend it, in one line. Bad input from outside is an
`HttpProblem` or a `ConfigError`; a programmer's mistake is an assertion, not one of these.
"""

from collections.abc import Mapping
from http import HTTPStatus
from typing import Any


class HostError(Exception):
    """The base class of every error that the host raises on purpose."""


class ConfigError(HostError):
    """The configuration cannot be used. `problems` holds one line for each thing wrong, all of them at once."""

    def __init__(self, problems: list[str]) -> None:
        super().__init__("\n".join(problems))
        self.problems = problems


class PluginError(HostError):
    """A plugin has broken a rule, or has raised an exception."""

    def __init__(self, plugin: str, phase: str, reason: str, *, origin: str = "built-in", hint: str = "") -> None:
        text = f"plugin {plugin!r} ({origin}) failed in {phase}: {reason}"
        super().__init__(f"{text} — {hint}" if hint else text)
        self.plugin = plugin
        """The plugin's name."""
        self.phase = phase
        """The phase that the plugin was in, such as "run"."""
        self.reason = reason
        """What went wrong."""
        self.origin = origin
        """Where the plugin came from."""
        self.hint = hint
        """What to do about it, or ""."""


class ServiceError(HostError):
    """A call to Postgres, Redis or another plugin got no answer. Since plugin API 1.3.

    Catch it where it does not matter whether the call had an effect. Raise only its two subclasses.
    """


class ServiceUnavailable(ServiceError):
    """A service cannot be reached, or cannot do the work now. Nothing was done, so try again later.

    If a route does not catch it, the client gets 503 with Retry-After.
    """


class OutcomeUnknown(ServiceError):
    """The connection was lost after the request was sent, so the request may have been carried out.

    Do not tell the user that it failed. Ask the service what became of it, or say that the result is unknown.
    """


class HttpProblem(HostError):
    """An error answer as `application/problem+json` (RFC 9457). Raised in a handler, it becomes that answer.

    Further keywords become further members of the answer's body.
    """

    def __init__(
        self,
        status: int,
        detail: str = "",
        *,
        title: str | None = None,
        type: str = "about:blank",
        headers: Mapping[str, str] | None = None,
        **extra: Any,
    ) -> None:
        self.status = status
        """The HTTP status."""
        self.title = title or HTTPStatus(status).phrase
        """A short name of the problem. By default it is the status's phrase, such as "Not Found"."""
        self.detail = detail
        """What happened, and what to do."""
        self.type = type
        """The kind of problem, by which a program can recognise it."""
        self.headers = dict(headers or {})
        """Further headers of the answer."""
        self.extra = extra
        super().__init__(f"{status} {self.title}: {detail}" if detail else f"{status} {self.title}")

    def body(self) -> dict[str, Any]:
        """The members of the problem document, ready for JSON."""
        document: dict[str, Any] = {"type": self.type, "title": self.title, "status": self.status}
        if self.detail:
            document["detail"] = self.detail
        return document | self.extra
