"""The page of the errors with which the host itself answers."""

from collections.abc import Sequence
from http import HTTPStatus
from typing import Final

from tests.manual.generated.tools.calls import files_in
from tests.manual.generated.tools.error_tables import PLACEHOLDERS, SOURCE, Group, messages, sections
from tests.manual.generated.tools.errors import PASSED_ON, PROBLEM, Computed, Error, Maker, Source
from tests.manual.generated.tools.markdown import table
from tests.manual.regenerate import Page

_INTRODUCTION: Final = f"""\
This page lists the errors with which Quartet itself answers an HTTP request.
[FrontRow](../frontrow/errors.md), [Raft](../raft/errors.md) and [the gateway](../gateway/errors.md) add codes of their
own, and the commands have [exit codes](command-line.md#exit-codes).

An error is a JSON document (`application/problem+json`, RFC 9457). Its member `detail` has the message, and its member
`type` has the code. {PLACEHOLDERS}"""
_WITH_CODE: Final = Group(
    "Errors with a code",
    "An `edit-conflict` lists the fields in the member `conflicts`.\n"
    "A `sign-in-needed` has the address at which a person can sign in, in the member `login_url`.",
)
_WITHOUT_CODE: Final = """\
## Errors without a code

Most errors have the type `about:blank`.

- After a 404, `quartet routes` lists the paths of the enabled plugins.
- The limits on a request's size and time are settings in [`[server.limits]`](configuration-keys.md#serverlimits),
  such as `body_bytes_max` and `request_s`. A route may have limits of its own.
- After a 429 or a 503, wait for the seconds in the header `Retry-After`, and try again.
  If a 503 stays, see [When something is wrong](monitoring.md#when-something-is-wrong)."""
_OF_ENGINE: Final = Maker("Refusal", ("status", "detail"), message="detail")
_COMPUTED: Final = {
    "host/asgi/answers.py:problem_from": Computed("Or the message of the service or plugin that failed."),
    "host/http/server/native/connection.py:refuse": PASSED_ON,
    "host/http/server/native/http2_exchange.py:refuse": PASSED_ON,
    "host/http/server/native/request.py:advance": Computed("Or the words of the HTTP parser."),
    "host/services/child_process.py:call": PASSED_ON,
    "host/sign_in/guard.py:_refusal_of_stranger": PASSED_ON,
    "host/sign_in/openid/routes.py:callback": PASSED_ON,
}


def pages() -> list[Page]:
    source = Source(files_in("host"), _COMPUTED)
    errors = [*source.made_by(PROBLEM, needs_code=False), *source.made_by(_OF_ENGINE, needs_code=False)]
    source.check()
    without_code = [error for error in errors if not error.code]
    blocks = [_INTRODUCTION, sections(errors, [_WITH_CODE]), _WITHOUT_CODE, _by_status(without_code)]
    return [Page("operating/errors.md", "HTTP errors", SOURCE, "\n\n".join(blocks))]


def _by_status(errors: Sequence[Error]) -> str:
    statuses = {status for error in errors for status in error.statuses if isinstance(status, int) and status >= 400}
    rows = []
    for status in sorted(statuses):
        phrase = HTTPStatus(status).phrase
        rows.append((f"`{status}` {phrase}", messages(error for error in errors if status in error.statuses)))
    return table(("status", "message"), rows)
