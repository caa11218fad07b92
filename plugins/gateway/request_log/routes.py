"""The log of requests for administrators: as JSON, and as the pages `/gateway/requests` and, for one, below it."""

import json
from collections.abc import Callable, Iterator, Mapping
from datetime import UTC, datetime
from typing import Any, Final

from pydantic import ConfigDict, ValidationError, create_model
from pydantic_core import from_json

from host.api import HttpProblem, Operation, PluginContext, Request, Response, Router, json_response
from plugins.gateway.core.usage import Price, nested
from plugins.gateway.request_log.entries import Logged, Search, document_of
from plugins.gateway.request_log.log import RequestLog

PATH: Final = "/api/gateway/requests"
_FRESH: Final = {"Cache-Control": "no-store"}
_FROM_CACHE: Final = ("hit", "coalesced")
_DATES: Final = ("since", "until")
_DATE: Final = "%Y-%m-%dT%H:%M"
_FILTERS: Final = tuple(
    {"name": name, "in": "query", "schema": schema} for name, schema in Search.model_json_schema()["properties"].items()
)
_FORM_FIELDS: Final[dict[str, Any]] = dict.fromkeys(Search.model_fields, (str, ""))
_SEARCH_FORM: Final = create_model("SearchForm", __config__=ConfigDict(extra="forbid"), **_FORM_FIELDS)


class RequestLogRoutes:
    """The request log's handlers and page data."""

    def __init__(
        self,
        ctx: PluginContext,
        log: RequestLog,
        router: Router,
        is_admin: Callable[[Request], bool],
        price_of: Callable[[str], Price] = lambda _: Price(),
    ) -> None:
        self._price_of = price_of
        self._is_admin = is_admin
        self._ctx = ctx
        self._log = log
        router.include(self)

    @Operation(
        "GET",
        PATH,
        "Search the log of requests, the newest first",
        parameters=_FILTERS,
        responses={200: "Requests"},
        admin=True,
    )
    async def search(self, request: Request) -> Response:
        """The entries that match the query."""
        self._ctx.require_admin(request.scope)
        found = await self._search(request.query_as(Search))
        return json_response({"requests": [document_of(each, with_bodies=False) for each in found]}, headers=_FRESH)

    @Operation(
        "GET",
        f"{PATH}/{{number}}",
        "One request, with prompt and answer where they are kept",
        responses={200: "The request", 404: "It is not in the log"},
        admin=True,
    )
    async def one(self, request: Request) -> Response:
        """One request."""
        self._ctx.require_admin(request.scope)
        return json_response(document_of(await self._find(request), with_bodies=True), headers=_FRESH)

    async def search_page(self, request: Request) -> Mapping[str, Any]:
        """The page of the search. Times are those of the form: UTC, to the minute."""
        given = request.query_as(_SEARCH_FORM).model_dump(exclude_defaults=True)
        shown: dict[str, Any] = {"is_admin": self._is_admin(request), "asked": given, "settings": self._log.settings}
        if shown["is_admin"]:
            search = _search_of(given)
            found = await self._search(search)
            shown["requests"] = [_shown(each) for each in found]
            shown["next"] = found[-1].number if len(found) == search.limit else None
        return shown

    async def one_page(self, request: Request) -> Mapping[str, Any]:
        """The page of one request."""
        if not self._is_admin(request):
            return {"is_admin": False}
        logged = await self._find(request)
        prompt, answer = pretty(logged.prompt or ""), pretty(logged.answer or "")
        said = words_of(logged.answer or "") if logged.stream else ""
        return {"is_admin": True, "request": _shown(logged), "prompt": prompt, "answer": answer, "said": said}

    async def _find(self, request: Request) -> Logged:
        number = request.params["number"]
        logged = await self._log.one(int(number)) if number.isdecimal() and len(number) < 19 else None
        if logged is None:
            raise HttpProblem(404, "this request is not in the log, or not any more")
        return self._judged(logged)

    async def _search(self, search: Search) -> list[Logged]:
        return [self._judged(each) for each in await self._log.search(search)]

    def _judged(self, logged: Logged) -> Logged:
        """The log stores an unknown cost as zero."""
        was_billed = logged.target and logged.input_tokens + logged.output_tokens and logged.cache not in _FROM_CACHE
        if logged.cost_usd or not was_billed or self._price_of(logged.target).is_free:
            return logged
        return logged.model_copy(update={"cost_usd": None})


def pretty(body: str) -> str:
    """JSON with a line for each member, anything else as it is."""
    try:
        # Unlike `json`, this parser refuses deep nesting and half surrogate pairs, which no page can show.
        return json.dumps(from_json(body), indent=2, ensure_ascii=False)
    except ValueError:
        return body


def words_of(stream: str) -> str:
    """The text that a stream of events says, in any of the APIs."""
    return "".join(_deltas(stream))


def _deltas(stream: str) -> Iterator[str]:
    for line in stream.splitlines():
        try:
            event = from_json(line.removeprefix("data:"))
        except ValueError:
            continue
        if nested(event, "type") == "response.output_text.delta":
            yield _text(event, "delta")
        yield _text(event, "delta", "text")
        choices = nested(event, "choices")
        for choice in choices if isinstance(choices, list) else ():
            yield _text(choice, "delta", "content") + _text(choice, "text")


def _text(holder: Any, *names: str) -> str:
    text = nested(holder, *names)
    return text if isinstance(text, str) else ""


def _search_of(given: Mapping[str, str]) -> Search:
    """Parse the search form. Raises `HttpProblem` 422 if it is invalid."""
    made: dict[str, Any] = dict(given)
    try:
        for name in _DATES:
            if name in given:
                made[name] = datetime.strptime(given[name][:16], _DATE).replace(tzinfo=UTC).timestamp()
        return Search.model_validate(made)
    except ValidationError as error:
        first = error.errors()[0]
        raise HttpProblem(422, f"invalid search: {first['loc'][0]}: {first['msg']}") from None
    except ValueError:
        raise HttpProblem(422, "invalid search: write times in UTC, as 2027-01-31T12:00") from None


def _shown(logged: Logged) -> dict[str, Any]:
    at = datetime.fromtimestamp(logged.at, UTC)
    return logged.model_dump(exclude={"prompt", "answer"}) | {"time": at.strftime("%Y-%m-%d %H:%M:%S")}
