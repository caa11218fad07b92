"""The spend by day, key, team and model, as JSON, CSV and page."""

import csv
import io
from decimal import Decimal
from pathlib import Path

import pytest

from plugins.gateway.admin.spend import csv_head, csv_of, row_of
from plugins.gateway.core.bills import Bill
from plugins.gateway.core.usage import Usage
from tests.plugins.gateway.keys.kit import ask, make
from tests.plugins.gateway.kit import open_house

SPEND = "/api/gateway/spend"
MARKUP = "simulated/<b>x</b>"


def csv_row(nano_usd: int = 1, **names: str) -> dict[str, str]:
    row = row_of(names, [1, 0, 10, 0, 20, 0, 0, nano_usd])
    return rows_of(csv_head(list(names)) + csv_of([row], list(names)))[0]


def rows_of(text: str) -> list[dict[str, str]]:
    return list(csv.DictReader(io.StringIO(text, newline="")))


def test_the_costs_of_a_csv_add_up_exactly() -> None:
    costs = [csv_row(nano_usd)["cost_usd"] for nano_usd in (1, 10**17 + 1, -1)]
    assert costs == ["0.000000001", "100000000.000000001", "-0.000000001"]


@pytest.mark.parametrize(
    ("name", "cell"),
    [
        ("=1+1", "'=1+1"),
        (" @SUM(A1)", "' @SUM(A1)"),
        ("p/m;=1+1", "p/m;'=1+1"),
        ("007", "'007"),
        ("1e5", "'1e5"),
        ("2027-01", "'2027-01"),
        ("TRUE", "'TRUE"),
        ('p/gpt-4o, "größer"', 'p/gpt-4o, "größer"'),
        ("4ever", "4ever"),
    ],
)
def test_names_stay_text_in_a_spreadsheet(name: str, cell: str) -> None:
    row = csv_row(day="2027-01-01", key=name, customer=name)
    assert (row["day"], row["key"], row["customer"]) == ("2027-01-01", cell, cell)


@pytest.mark.parametrize("use_postgres", [False, True])
async def test_api_csv_and_page_show_what_was_billed(tmp_path: Path, postgres_url: str, use_postgres: bool) -> None:
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=use_postgres) as house:
        await house.http.put("/api/gateway/teams/search", json={})
        alice, bob = await make(house, "alice", team="search"), await make(house, "bob")
        answers = [await ask(house, alice), await ask(house, alice, MARKUP), await ask(house, bob)]
        await house.settled()
        house.gateway.keys.bill(Bill("bob", "simulated/echo", Usage(1, 1, is_estimated=True), 7))
        # A simulated token costs 1,000 nano-dollars.
        nano_usd = sum(answer.json()["usage"]["total_tokens"] for answer in answers) * 1000 + 7
        document = (await house.http.get(SPEND, params={"by": "key,team"})).json()
        assert document["total"]["nano_usd"] == nano_usd
        found = [(row["key"], row["team"], row["requests"], row["estimated_requests"]) for row in document["lines"]]
        assert found == [("alice", "search", 2, 0), ("bob", "", 2, 1)]
        for query, requests in (("key=bob", 2), ("team=search&model=ECHO", 1), ("last=2020-01-01", 0)):
            assert (await house.http.get(f"{SPEND}?{query}")).json()["total"]["requests"] == requests
        rows = rows_of((await house.http.get(f"{SPEND}.csv")).text)
        assert sum(Decimal(row["cost_usd"]) for row in rows) * 10**9 == nano_usd
        assert {row["model"] for row in rows} == {"simulated/echo", MARKUP}
        page = (await house.http.get("/gateway/spend")).text
        assert (MARKUP in page, "simulated/&lt;b&gt;x" in page, "1 estimated" in page) == (False, True, True)


async def test_a_wrong_period_is_refused_with_its_reason(tmp_path: Path) -> None:
    async with open_house(tmp_path) as house:
        for query, reason in (
            ("first=2027-02-01&last=2027-01-01", "is after the last day"),
            ("first=2020-01-01&last=2027-01-01", "at most 366 days"),
            ("first=2027-02-30", "each day as 2027-01-31"),
        ):
            assert (await house.http.get(f"{SPEND}.csv?{query}")).status_code == 422
            assert reason in (await house.http.get(f"/gateway/spend?{query}")).text
        assert (await house.http.get(f"{SPEND}?by=colour")).status_code == 422
        assert (await house.http.get(f"{SPEND}?last=0001-01-01")).status_code == 200
