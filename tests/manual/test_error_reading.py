"""The generators of the pages of error codes show a new code, or fail. They leave none out in silence."""

import re

import pytest

from tests.manual.generated.tools.calls import File, files_in
from tests.manual.generated.tools.errors import PASSED_ON, PROBLEM, Source
from tests.manual.pages import read

PATH = "plugins/frontrow/orders/vouchers.py"
"""The tests replace the text of this module, and keep its constants."""


def source_of(text: str, **computed) -> Source:
    file = File(PATH)
    file.text = text
    return Source([file], {f"{PATH}:{function}": entry for function, entry in computed.items()})


def read_errors(source: Source) -> list[str]:
    errors = list(source.made_by(PROBLEM))
    source.check()
    return [f"{error.code} {error.statuses[0]} {' / '.join(error.messages)}" for error in errors]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("def f(): HttpProblem(409, 'too late')", []),
        ("def f(seat): HttpProblem(409, f'{seat.name!r} is {seat.x}', type='new')", ["new 409 'NAME' is …"]),
        (
            "def f(x):\n  text = 'one'\n  if x:\n    text = 'two'\n    raise HttpProblem(409, text, type='a')\n"
            "  elif x is None:\n    text += ' more'\n  raise HttpProblem(422, text, type='b')",
            ["a 409 two", "b 422 one / one more"],
        ),
        (
            "def _no(kind, text): return HttpProblem(401, text, type=kind)\n"
            "def f(): _no('a', 'one'), _no(text='two', kind='b')",
            ["a 401 one", "b 401 two"],
        ),
        (
            "class Own(HttpProblem):\n  def __init__(self): super().__init__(409, 'one', type='a')",
            ["a 409 one"],
        ),
    ],
)
def test_a_code_is_read_with_its_status_and_messages(text, expected):
    source = source_of(text)
    source.files[0].names = {"Own": type("Own", (), {"__init__": None})}
    assert read_errors(source) == expected


def test_each_row_of_a_table_keeps_its_own_message():
    errors = read_errors(source_of("def f(kind): HttpProblem(422, REFUSALS[kind], type=kind)"))
    assert "voucher-expired 422 This voucher has expired." in errors


@pytest.mark.parametrize(
    "call",
    [
        "HttpProblem(409, 'one', type=order.state)",
        "HttpProblem(409, 'one', type=f'not-{order.state}')",
        "HttpProblem(409, 'one', type='a' if order else order.state)",
        "HttpProblem(409, 'one', type=order)",
        "HttpProblem(409, order.reason, type='a')",
    ],
)
def test_a_computed_code_or_message_fails_unless_its_function_is_named(call):
    with pytest.raises(AssertionError, match="spell out"):
        read_errors(source_of(f"def f(order): {call}"))
    read_errors(source_of(f"def f(order): {call}", f=PASSED_ON))


def test_the_entry_of_a_function_that_makes_no_error_fails():
    with pytest.raises(AssertionError, match="nothing is computed"):
        read_errors(source_of("def f(): pass", f=PASSED_ON))


def test_the_gateway_writes_no_code_in_a_way_that_the_generator_does_not_know():
    texts = "".join(file.text for file in files_in("plugins/gateway", but=("simulated/",)))
    codes = set(re.findall(r'\b(?:error_)?code(?:": |=| = )"([a-z_]+)"', texts))
    assert "thread_not_found" in codes
    assert codes <= set(re.findall(r"`(\w+)`", read("gateway/errors.md")))


def test_liveboard_has_no_error_codes_besides_the_close_codes_of_its_protocol():
    assert read_errors(Source(files_in("plugins/liveboard"), {})) == [], "give Liveboard a page of error codes"
