"""A gateway in either storage, and its reports."""

from typing import Any

import pytest

from tests.plugins.gateway.kit import House

SPEND = "/api/gateway/spend"
in_both_storages = pytest.mark.parametrize("use_postgres", [False, True])


async def spend(house: House, **query: Any) -> Any:
    await house.settled()
    answer = await house.http.get(SPEND, params=query)
    assert answer.status_code == 200, answer.text
    return answer.json()


async def sums(house: House, by: str, amount: str = "nano_usd", **query: Any) -> list[tuple[Any, ...]]:
    """The names and one amount of each row."""
    lines = (await spend(house, by=by, **query))["lines"]
    return [tuple(line[name] for name in (*by.split(","), amount)) for line in lines]


async def logged(house: House, **query: Any) -> Any:
    await house.settled()
    answer = await house.http.get("/api/gateway/requests", params=query)
    assert answer.status_code == 200, answer.text
    return answer.json()["requests"]
