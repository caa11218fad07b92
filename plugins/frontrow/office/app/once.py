"""Lets each form of the office act once, however often it is sent.

Each rendering of a page gives its forms a random id. Requests with the same session, id, address and content are the
same action. A request without an id, as a script may send it, always acts.

A view must answer a refusal with a status from 400 to 499, and should answer success with a redirect.
"""

import hashlib
import hmac
import json
import secrets
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Final

import trio
from quart import Response, g, jsonify, make_response, render_template, request, url_for
from quart.typing import ResponseReturnValue
from werkzeug.exceptions import HTTPException

from host.api import HttpProblem, OutcomeUnknown, ServiceError
from plugins.frontrow.office.app.texts import say
from plugins.frontrow.office.sent_forms import Outcome, SentForms

ID_FIELD: Final = "form_id"
ID_HEADER: Final = "x-form-id"
REPEAT_COOKIE: Final = "frontrow_repeat"
"""Makes the next page say that the form was a repeat."""
REPEAT_COOKIE_S: Final = 30
ACTION_TIMEOUT_S: Final = 60.0
"""How long an action may go on after the browser has left."""
RECORD_TIMEOUT_S: Final = 5.0

_ID_BYTES: Final = 16


def form_id() -> str:
    """The id of the forms of the page that is being rendered."""
    return str(g.setdefault("form_id", secrets.token_hex(_ID_BYTES)))


async def act_once(sent_forms: SentForms, act: Callable[[], Awaitable[ResponseReturnValue]]) -> ResponseReturnValue:
    """Carry out the request's action, or answer as the first request with this form was answered.

    Raises:
        OutcomeUnknown: the action took longer than `ACTION_TIMEOUT_S`.
    """
    digest = await _digest()
    if digest is None:
        return await act()
    # A double click drops the first request. Its action must still end, because the second request waits for it.
    with trio.move_on_after(ACTION_TIMEOUT_S, shield=True):
        earlier = await sent_forms.begin(digest)
        return await (_act_and_record(sent_forms, digest, act) if earlier is None else _repeat(earlier))
    raise OutcomeUnknown(f"a form of the office took more than {ACTION_TIMEOUT_S:g} s")


async def _digest() -> bytes | None:
    """Identifies the request's action. Keyed with the session's cookie, so it tells nothing about a password."""
    fields = await request.form
    given_id = request.headers.get(ID_HEADER) or fields.get(ID_FIELD)
    if not given_id:
        return None
    uploads = []
    for name, file in (await request.files).items(multi=True):
        uploads.append((name, hashlib.sha256(file.read()).hexdigest()))
        file.seek(0)
    # The bytes of a multipart form differ in their boundary each time, so forms count by their fields.
    document = await request.get_data(as_text=True) if request.is_json else ""
    content = [given_id, request.path, sorted(request.args.lists()), sorted(fields.lists()), uploads, document]
    return hmac.digest(g.cookie.encode(), json.dumps(content).encode(), "sha256")


async def _act_and_record(
    sent_forms: SentForms, digest: bytes, act: Callable[[], Awaitable[ResponseReturnValue]]
) -> ResponseReturnValue:
    status, outcome = 500, Outcome(is_done=False)
    try:
        response = await make_response(await act())
        status = response.status_code
        if status < 400:
            is_document = isinstance(response, Response) and response.is_json
            document = await response.get_data(as_text=True) if is_document else ""  # type: ignore[misc]
            outcome = Outcome(True, response.headers.get("location", ""), document)
        return response
    except HttpProblem as problem:
        status = problem.status
        raise
    except HTTPException as error:
        status = error.code or status
        raise
    finally:
        # If this fails, a repeat hears that the outcome is unknown.
        with trio.move_on_after(RECORD_TIMEOUT_S, shield=True), suppress(ServiceError):
            await (sent_forms.forget(digest) if 400 <= status < 500 else sent_forms.end(digest, outcome))


async def _repeat(earlier: Outcome) -> ResponseReturnValue:
    if not earlier.is_done:
        text = say(
            "This form was sent before, and it may have been carried out. Check that first. To send it again, open its page anew."  # noqa: E501
        )
        return jsonify(faults=[text]) if request.is_json else await render_template("refusal.html", text=text), 409
    if earlier.document:
        return Response(earlier.document, content_type="application/json")
    response = Response("", 303, {"location": earlier.location or url_for("home")})
    response.set_cookie(REPEAT_COOKIE, "1", REPEAT_COOKIE_S, path=url_for("home"), httponly=True, samesite="Lax")
    return response
