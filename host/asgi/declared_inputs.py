"""Compares the query, form and body of a request with what its `Operation` declares. It reads from no socket."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final, Literal
from urllib.parse import quote

from pydantic_core import ValidationError, from_json

from host.asgi.body import FAULTS_MAX, LOOP_BYTES_MAX, invalid
from host.asgi.forms import DECLARE_FORM
from host.asgi.parameters import Mistake, ValueRule, is_incidental
from host.base.errors import HostError, HttpProblem
from host.descriptors import Operation

if TYPE_CHECKING:
    from pydantic import BaseModel

_NAME_CHARS_MAX: Final = 80
"""An answer repeats this much of an unknown name."""
_IGNORED_CHARS_MAX: Final = 1000
"""By default, nginx takes 4 kB of an answer's headers."""

_READING_METHODS: Final = ("GET", "HEAD", "OPTIONS", "WEBSOCKET")
# What HTTP clients write when they have nothing to send. PHP writes an empty object as `[]`.
_EMPTY_DOCUMENTS: Final[tuple[object, ...]] = ({}, [], None, "")
_UNKNOWN: Final = "extra_forbidden"

_Place = Literal["query", "form", "body"]
_NOUNS: Final[Mapping[_Place, str]] = {"query": "parameter", "form": "field", "body": "pointer"}


@dataclass(frozen=True, slots=True)
class _Fault:
    name: str
    mistake: Mistake


class _Names:
    """The declared names of a query or a form. A name that ends with `*` stands for all names that begin like it."""

    def __init__(self, schemas: Mapping[str, Mapping[str, Any]]) -> None:
        self.rules = {name: ValueRule(schema) for name, schema in schemas.items()}
        self._families = [name for name in schemas if name.endswith("*")]

    def rule_of(self, name: str) -> ValueRule | None:
        if name in self.rules:
            return self.rules[name]
        for family in self._families:
            if name.startswith(family.removesuffix("*")):
                return self.rules[family]
        return None

    def unknown_among(self, names: Iterable[str]) -> list[str]:
        return [name for name in dict.fromkeys(names) if self.rule_of(name) is None]

    def wrong_values(self, pairs: Iterable[tuple[str, str]]) -> Iterator[_Fault]:
        first_values: dict[str, str] = {}
        for name, text in pairs:
            rule = self.rule_of(name)
            if rule is None:
                continue
            first_value = first_values.setdefault(name, text)
            if text != first_value and not rule.may_repeat:
                yield _Fault(name, Mistake("repeated", "has several values; send one"))
            elif mistake := rule.mistake_in(text):
                yield _Fault(name, mistake)


class DeclaredInputs:
    """Checks a request against the inputs that an `Operation` declares. Since plugin API 1.7.

    A `Router` makes these checks itself. A mounted app calls them with what its framework has parsed. Each check raises
    `HttpProblem` 422, whose `errors` name the faults.

    Raises:
        HostError: the models of the body cannot be checked.
    """

    def __init__(self, operation: Operation) -> None:
        self._operation = operation
        in_query = [each for each in operation.parameters if each.get("in") == "query"]
        self._query = _Names({each["name"]: each.get("schema", {}) for each in in_query})
        self._form = _Names(operation.form)
        self._is_changing = operation.method.upper() not in _READING_METHODS
        self._lenient_model = _lenient_model(operation)
        has_json = operation.request is not None or operation.example is not None
        self._takes_body = has_json or operation.raw_body

    @property
    def needs_body(self) -> bool:
        """Whether `check_body` can find a fault that the handler would miss."""
        if not self._is_changing:
            return False
        return self._lenient_model is not None or not self._takes_body

    def check_query(self, pairs: Iterable[tuple[str, str]]) -> list[str]:
        """Check a query's names and values. Return the unknown names, which an operation that only reads ignores."""
        pairs = list(pairs)
        unknown = self._query.unknown_among(name for name, _ in pairs if not is_incidental(name))
        if self._is_changing:
            self._refuse_unknown("query", unknown)
        _refuse("query", list(self._query.wrong_values(pairs)))
        return unknown

    @staticmethod
    def headers_for(ignored: Iterable[str]) -> dict[str, str]:
        """The headers that tell a client which parameters `check_query` has ignored."""
        listed = ", ".join(quote(name[:_NAME_CHARS_MAX], safe="") for name in ignored)
        value = listed[:_IGNORED_CHARS_MAX].strip(", ")
        return {"x-quartet-ignored": value} if value else {}

    def check_form(self, pairs: Iterable[tuple[str, str]], files: Iterable[str] = ()) -> None:
        """Check a form's texts, and the names of the fields that carry a file."""
        pairs = list(pairs)
        files = list(files)
        names = [name for name, _ in pairs]
        self._refuse_unknown("form", self._form.unknown_among([*names, *files]))
        faults = list(self._form.wrong_values(pairs))
        seen = set()
        for name in files:
            rule = self._form.rule_of(name)
            assert rule is not None
            if not rule.is_file:
                faults.append(_Fault(name, Mistake("string_type", "expected text, not a file")))
            elif name in seen and not rule.may_repeat:
                faults.append(_Fault(name, Mistake("repeated", "has several files; send one")))
            seen.add(name)
        _refuse("form", faults)

    def check_body(self, body: bytes) -> None:
        """Check a body that is no form. The handler still validates the values of a declared model."""
        if self._lenient_model is not None:
            _refuse_unknown_members(self._lenient_model, body)
        if self._takes_body or not body.strip():
            return
        document = _small_document(body)
        if document in _EMPTY_DOCUMENTS:
            return
        if isinstance(document, dict):
            # A client with one shape of body for all routes sends null for what does not apply.
            filled = [name for name, value in document.items() if value is not None]
            self._refuse_unknown("body", filled)
            return
        _refuse("body", [_Fault("#", Mistake(_UNKNOWN, f"the body is not read; {self._offer()}"))])

    def _refuse_unknown(self, place: _Place, names: list[str]) -> None:
        faults = []
        for name in names[:FAULTS_MAX]:
            shown = name[:_NAME_CHARS_MAX]
            if place == "body":
                shown = "#/" + shown.replace("~", "~0").replace("/", "~1")
            advice = self._advice(name)
            if place == "form" and not self._form.rules:
                advice += f". {DECLARE_FORM}"
            faults.append(_Fault(shown, Mistake(_UNKNOWN, f"is unknown in the {place}; {advice}")))
        _refuse(place, faults)

    def _advice(self, name: str) -> str:
        """What to write instead of an unknown name."""
        if name in self._members():
            return "send it in the JSON body"
        if self._form.rule_of(name) is not None:
            return "send it as a field of the form"
        if self._query.rule_of(name) is not None:
            return "send it in the query"
        return self._offer()

    def _offer(self) -> str:
        parts = []
        if self._query.rules:
            parts.append(f"a query with {', '.join(self._query.rules)}")
        if self._form.rules:
            parts.append(f"a form with {', '.join(self._form.rules)}")
        if members := self._members():
            parts.append(f"a JSON body with {', '.join(members)}")
        elif self._takes_body:
            parts.append("a body")
        if not parts:
            return "this route takes no parameter and no body"
        return f"this route takes only {', and '.join(parts)}"

    def _members(self) -> list[str]:
        model = self._operation.request
        if model is None or model.__pydantic_root_model__:
            return []
        return [field.alias or name for name, field in model.model_fields.items()]


def has_parameter(inputs: DeclaredInputs, name: str) -> bool:
    """Whether the operation declares this name in its query."""
    return inputs._query.rule_of(name) is not None


def undeclared_in(problem: HttpProblem) -> list[str]:
    """The inputs that a check has refused as unknown. `#` is the whole body."""
    if problem.status == 413:
        return ["#"]
    unknown = [error for error in problem.extra.get("errors", ()) if error.get("code") == _UNKNOWN]
    return [error[noun][:_NAME_CHARS_MAX] for error in unknown for noun in _NOUNS.values() if noun in error]


def _refuse(place: _Place, faults: list[_Fault]) -> None:
    if not faults:
        return
    errors = [
        {_NOUNS[place]: fault.name, "detail": fault.mistake.detail, "code": fault.mistake.code}
        for fault in faults[:FAULTS_MAX]
    ]
    detail = f"{faults[0].name}: {faults[0].mistake.detail}"
    if len(faults) > 1:
        detail += f" (and {len(faults) - 1} more)"
    raise HttpProblem(422, detail, title=f"Invalid {place}", errors=errors)


def _small_document(body: bytes) -> object:
    """The body as JSON, or its bytes if it is no JSON or would hold up the event loop."""
    if len(body) > LOOP_BYTES_MAX:
        return body
    try:
        return from_json(body)
    except ValueError:
        return body


def _refuse_unknown_members(model: type["BaseModel"], body: bytes) -> None:
    try:
        model.model_validate_json(body, extra="forbid")
    except ValidationError as error:
        kinds = {fault["type"] for fault in error.errors(include_url=False, include_input=False)}
        if kinds & {_UNKNOWN, "unexpected_keyword_argument"}:
            raise invalid(error, "body") from None


def _lenient_model(operation: Operation) -> type["BaseModel"] | None:
    """The body's model, if it or a model in it drops unknown members only because that is pydantic's default."""
    if operation.request is None:
        return None
    models = set(_models_in(operation.request.__pydantic_core_schema__))
    undecided = sorted(each.__name__ for each in models if each.model_config.get("extra") is None)
    if not undecided:
        return None
    # Pydantic can override `extra` only for all nested models at once.
    if any(each.model_config.get("extra") in ("allow", "ignore") for each in models):
        raise HostError(
            f"a part of the body of {operation.method} {operation.path} accepts unknown members"
            f' — set extra="forbid", "allow" or "ignore" in {", ".join(undecided)} too'
        )
    return operation.request


def _models_in(schema: object) -> Iterator[type["BaseModel"]]:
    """The models with named members in pydantic's schema of a type."""
    if isinstance(schema, Mapping):
        if schema.get("type") == "model" and "cls" in schema and not schema.get("root_model"):
            yield schema["cls"]
        schema = list(schema.values())
    if isinstance(schema, list | tuple):
        for part in schema:
            yield from _models_in(part)
