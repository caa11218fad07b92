"""Customers and tags are users' text: each is read, none is refused, and all fit their columns."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from plugins.gateway.api.http_input import headers_by_name
from plugins.gateway.core.labels import (
    ERASED,
    NAME_CHARS_MAX,
    TAGS_MAX,
    Labels,
    customer_in,
    headers_of,
    labels_in_headers,
    stored_name,
    tags_in,
    without,
)


@pytest.mark.parametrize(
    ("body", "customer"),
    [
        ({}, ""),
        ({"user": " ann "}, "ann"),
        ({"user": None, "safety_identifier": "bob"}, "bob"),
        ({"metadata": {"user_id": "cy"}}, "cy"),
        ({"metadata": "cy"}, ""),
        ({"user": 42}, "42"),
        ({"user": {"id": [1, None]}}, '{"id":[1,null]}'),
        ({"user": "a\0b"}, "a\ufffdb"),
    ],
)
def test_a_body_names_its_customer(body: dict[str, object], customer: str) -> None:
    assert customer_in(body) == customer


@pytest.mark.parametrize("encoding", ["utf-8", "latin-1"])
def test_headers_may_repeat_and_have_either_encoding(encoding: str) -> None:
    lines = [("x-litellm-end-user-id", "Zoë"), ("x-quartet-tags", "b, ä"), ("x-quartet-tags", "b,,c")]
    lines += [("x-litellm-tags", "a"), ("x-quartet-customer", " ")]
    headers = headers_by_name([(name.encode(), value.encode(encoding)) for name, value in lines])
    assert labels_in_headers(headers) == Labels("Zoë", ("a", "b", "c", "ä"))


def test_long_names_stay_apart() -> None:
    assert stored_name("x" * 500 + "a") != stored_name("x" * 500 + "b")
    assert len({tags_in(",".join(map(str, range(count)))) for count in (5000, 5001)}) == 2


@given(st.text(min_size=100) | st.text(), st.lists(st.text(max_size=200), max_size=40))
def test_stored_labels_are_short_and_pass_through_headers_unchanged(name: str, tags: list[str]) -> None:
    labels = Labels(stored_name(name), tags_in(",".join(tags)))
    assert max(map(len, (labels.customer, *labels.tags))) <= NAME_CHARS_MAX
    assert len(labels.tags) <= TAGS_MAX
    again = labels_in_headers(dict(headers_of(labels)))
    assert (again.customer, set(again.tags)) == (labels.customer, set(labels.tags))


def test_only_the_erased_name_goes() -> None:
    labels = Labels("ann", ("ann", "red"))
    assert without(labels, Labels("ann")) == Labels(ERASED, ("ann", "red"))
    assert without(labels, Labels("", ("red",))) == Labels("ann", (ERASED, "ann"))
    assert without(Labels(), Labels("", ("red",))) == Labels()
