"""Declares the parameters and fields of the office's views, and refuses a form that has others.

The host's `DeclaredInputs` makes the checks. `Form` still checks what a person types, so that the page can mark the
field. A view without a `Takes` takes no input of its own.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final, TypeVar
from urllib.parse import urlencode

from quart import Response, g, jsonify, request
from quart.typing import ResponseReturnValue
from quart_trio import QuartTrio

from host.api import DeclaredInputs, HttpProblem, Operation
from plugins.frontrow.office.app.guard import TOKEN_FIELD, refusal
from plugins.frontrow.office.app.once import ID_FIELD
from plugins.frontrow.office.app.texts import say
from plugins.frontrow.sale.booking_routes import ID_DIGITS_MAX
from plugins.frontrow.texts import LANGUAGES

_Schema = Mapping[str, Any]
_View = TypeVar("_View", bound=Callable[..., Any])

TEXT: Final[_Schema] = {"type": "string"}
FLAG: Final[_Schema] = {"type": "boolean"}
FILE: Final[_Schema] = {"type": "string", "format": "binary"}
NUMBER: Final[_Schema] = {"type": "string", "pattern": f"^[0-9]{{1,{ID_DIGITS_MAX}}}$", "description": "a whole number"}
SIGNED_NUMBER: Final[_Schema] = {**NUMBER, "pattern": f"^-?[0-9]{{1,{ID_DIGITS_MAX}}}$"}
NUMBERS: Final[_Schema] = {"type": "array", "items": NUMBER}

_FORM_TYPES: Final = ("application/x-www-form-urlencoded", "multipart/form-data")


def texts(*names: str) -> dict[str, _Schema]:
    """Fields or parameters whose values the view checks itself."""
    return dict.fromkeys(names, TEXT)


def one_of(*choices: str) -> _Schema:
    return {"type": "string", "enum": choices}


@dataclass(frozen=True, slots=True)
class Takes:
    """Decorates a view with its inputs. A form also takes the query of the page at its own address."""

    form: Mapping[str, _Schema] = field(default_factory=dict)
    query: Mapping[str, _Schema] = field(default_factory=dict)
    raw_body: bool = False

    def __call__(self, view: _View) -> _View:
        view.__dict__["takes"] = self
        return view


def _operations_of(app: QuartTrio) -> dict[str, Operation]:
    """The inputs of each view, by its endpoint."""
    declared: dict[str, Takes] = {name: getattr(view, "takes", Takes()) for name, view in app.view_functions.items()}
    rules = [rule for rule in app.url_map.iter_rules() if rule.endpoint != "static"]
    page_queries = {rule.rule: declared[rule.endpoint].query for rule in rules if "GET" in (rule.methods or ())}
    operations = {}
    for rule in rules:
        takes = declared[rule.endpoint]
        query = {**takes.query, **page_queries.get(rule.rule, {}), "lang": one_of(*LANGUAGES)}
        parameters = tuple({"name": name, "in": "query", "schema": schema} for name, schema in query.items())
        method = "POST" if "POST" in (rule.methods or ()) else "GET"
        form = {**takes.form, **texts(TOKEN_FIELD, ID_FIELD)}
        operations[rule.endpoint] = Operation(
            method, rule.rule, "", parameters=parameters, form=form, raw_body=takes.raw_body
        )
    return operations


class InputCheck:
    """Checks the requests to all views that the app has so far. Gives templates `known_query`."""

    def __init__(self, app: QuartTrio) -> None:
        self._operations = _operations_of(app)
        self._inputs = {endpoint: DeclaredInputs(each) for endpoint, each in self._operations.items()}
        app.before_request(self._check)
        app.after_request(_name_ignored)
        app.add_template_global(_known_query, "known_query")

    async def _check(self) -> ResponseReturnValue | None:
        if request.endpoint not in self._inputs:
            return None
        inputs = self._inputs[request.endpoint]
        try:
            g.ignored_parameters = inputs.check_query(request.args.items(multi=True))
            if inputs.needs_body:
                await _check_body(inputs)
        except HttpProblem as problem:
            text = _sentence_of(problem, self._operations[request.endpoint])
            if request.is_json:
                return jsonify(faults=[text]), problem.status
            return await refusal(problem.status, text)
        return None


async def _check_body(inputs: DeclaredInputs) -> None:
    if request.mimetype not in _FORM_TYPES:
        body = await request.get_data()
        assert isinstance(body, bytes)
        inputs.check_body(body)
        return
    fields = await request.form
    files = await request.files
    inputs.check_form(fields.items(multi=True), [name for name, _ in files.items(multi=True)])


def _sentence_of(problem: HttpProblem, operation: Operation) -> str:
    """The first fault in the page's language, and the host's advice for the author of a script."""
    fault = problem.extra["errors"][0]
    name = fault.get("parameter") or fault.get("field") or fault.get("pointer", "")
    if fault["code"] == "extra_forbidden":
        text = say("Nothing was changed, because this form does not take “{name}”.", name=name)
    elif operation.method == "POST":
        text = say("Nothing was changed, because the value of “{name}” cannot be read.", name=name)
    else:
        text = say("The value of “{name}” in this address cannot be read.", name=name)
    return f"{text} ({problem.detail})"


def _known_query() -> str:
    """The page's query for the address of its form, which would refuse the parameters that the page has ignored."""
    ignored = g.get("ignored_parameters", [])
    pairs = [(name, value) for name, value in request.args.items(multi=True) if name not in ignored]
    return f"?{urlencode(pairs)}" if pairs else ""


async def _name_ignored(response: Response) -> Response:
    response.headers.update(DeclaredInputs.headers_for(g.get("ignored_parameters", [])))
    return response
