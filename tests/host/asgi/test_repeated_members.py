"""A JSON body must not give one member two values, of which only the last would count."""

from typing import Any

import pytest
from pydantic import BaseModel

from host.asgi.body import parse_json
from host.base.errors import HttpProblem


class Wish(BaseModel):
    id: str
    more: Any = None


@pytest.mark.parametrize("body", [b'{"id":"cy","id":"dee"}', b'{"id":"cy","more":[{"id":1,"\\u0069d":2}]}'])
def test_two_values_for_one_member_are_refused(body):
    with pytest.raises(HttpProblem, match="'id' has two different values"):
        parse_json(body, Wish)


def test_same_value_twice_and_same_name_in_another_object_pass():
    assert parse_json(b' {"id":"cy","id":"cy","more":{"id":1}} ', Wish) == Wish(id="cy", more={"id": 1})
