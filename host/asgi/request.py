"""A request as handlers see it: a thin, lazy view of the ASGI scope."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, TypeVar, overload

import trio
from pydantic_core import ValidationError

from host.asgi.body import JSON_BYTES_MAX, LOOP_BYTES_MAX, invalid, parse_json_aside, read_body
from host.asgi.forms import Form, read_form
from host.asgi.parameters import is_cache_buster, is_incidental, query_pairs, query_values
from host.base.asgi_types import Receive, Scope, Send
from host.base.person import Person, person_of

if TYPE_CHECKING:
    from pydantic import BaseModel

Model = TypeVar("Model", bound="BaseModel")


def header(scope: Scope, name: bytes) -> bytes | None:
    """The value of the first header of that name (lower case), or None."""
    for key, value in scope["headers"]:
        if key == name:
            return bytes(value)
    return None


def _input_names(model: type["BaseModel"]) -> set[str]:
    """The names and aliases of a model's fields."""
    names = set(model.model_fields)
    for field in model.model_fields.values():
        if isinstance(field.validation_alias, str):
            names.add(field.validation_alias)
    return names


class Request:
    """One request, as a handler of a `Router` gets it."""

    __slots__ = ("_body", "_headers", "_query", "params", "receive", "scope", "send")

    def __init__(self, scope: Scope, receive: Receive, send: Send, params: Mapping[str, str] | None = None) -> None:
        self.scope = scope
        """ASGI's scope."""
        self.receive = receive
        """ASGI's function `receive`."""
        self.send = send
        """ASGI's function `send`. A handler that sends its answer with it returns None."""
        self.params: Mapping[str, str] = params or {}
        """The values of the path's parameters."""
        self._headers: dict[str, str] | None = None
        self._query: Mapping[str, str] | None = None
        self._body: bytes | None = None

    @property
    def method(self) -> str:
        """The method in upper case, or "WEBSOCKET" for the handshake of a WebSocket."""
        return "WEBSOCKET" if self.scope["type"] == "websocket" else str(self.scope["method"])

    @property
    def path(self) -> str:
        """The path, percent-decoded."""
        return str(self.scope["path"])

    @property
    def request_id(self) -> str:
        """The id under which the host logs this request, or "" outside a host."""
        return str(self.scope.get("quartet.request_id", ""))

    @property
    def person(self) -> Person | None:
        """The `Person` who has signed in, or None. Since plugin API 1.6."""
        return person_of(self.scope)

    @property
    def client(self) -> str:
        """The peer's address, or "" on a Unix socket."""
        client = self.scope.get("client")
        return str(client[0]) if client else ""

    @property
    def headers(self) -> Mapping[str, str]:
        """The headers by their names in lower case. The values of a repeated header are joined by ", "."""
        if self._headers is None:
            headers: dict[str, str] = {}
            for raw_name, raw_value in self.scope["headers"]:
                name, value = raw_name.decode("latin-1"), raw_value.decode("latin-1")
                headers[name] = f"{headers[name]}, {value}" if name in headers else value
            self._headers = headers
        return self._headers

    @property
    def query(self) -> Mapping[str, str]:
        """The query's parameters. If one is repeated, its last value counts. Too many parameters, or reading a value
        that is not UTF-8, raise `HttpProblem` 400.
        """
        if self._query is None:
            self._query = query_values(self.scope)
        return self._query

    def query_as(self, model: type[Model]) -> Model:
        """The query as an object of the pydantic model. Raises `HttpProblem` 422 with all errors."""
        try:
            return model.model_validate(self._query_for(model))
        except ValidationError as error:
            raise invalid(error, "query") from None

    def _query_for(self, model: type["BaseModel"]) -> dict[str, str]:
        """The query without the parameters that are not meant for the route."""
        known = _input_names(model)
        extra = model.model_config.get("extra") or "ignore"
        query = dict(query_pairs(self.scope, lambda name: name in known or extra == "allow"))
        if extra != "forbid":
            return query
        is_reading = self.scope.get("method") in ("GET", "HEAD")
        for name in query.keys() - known:
            if is_incidental(name) or (is_reading and is_cache_buster(name, query[name], known)):
                del query[name]
        return query

    async def body(self, bytes_max: int = JSON_BYTES_MAX) -> bytes:
        """The whole body. You may ask for it again. Raises `HttpProblem` 413 beyond `bytes_max`."""
        if self._body is None:
            self._body = await read_body(self.receive, bytes_max)
        return self._body

    @overload
    async def json(self, model: type[Model], bytes_max: int = ...) -> Model: ...
    @overload
    async def json(self, model: None = None, bytes_max: int = ...) -> Any: ...
    async def json(self, model: type["BaseModel"] | None = None, bytes_max: int = JSON_BYTES_MAX) -> Any:
        """The body as JSON, or as an object of the pydantic `model`. A body above 100 kB is validated in a thread.

        Raises:
            HttpProblem: 400 for malformed JSON, 413 beyond `bytes_max`, and 422 with the first 100 errors for a body
                that does not fit the model.
        """
        return await parse_json_aside(await self.body(bytes_max), model)

    async def form(self, bytes_max: int = JSON_BYTES_MAX) -> Form:
        """The body as a `Form`, URL-encoded or multipart. Since plugin API 1.8.

        Raises:
            HttpProblem: 400 for a malformed form, 413 beyond `bytes_max`, and 415 for another kind of body.
        """
        content_type = self.headers.get("content-type", "")
        body = await self.body(bytes_max)
        if len(body) > LOOP_BYTES_MAX:
            return await trio.to_thread.run_sync(read_form, content_type, body)
        return read_form(content_type, body)
