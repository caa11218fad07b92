"""The ledger's lines, in memory and in Postgres."""

from pathlib import Path

import pytest
from pydantic_core import to_json

from plugins.gateway.budgets import ledger
from plugins.gateway.budgets.ledger import OTHERS, Ledger, line_of
from plugins.gateway.core.bills import Bill
from plugins.gateway.core.labels import Labels, stored_name
from plugins.gateway.core.usage import Usage
from tests.plugins.gateway.kit import open_house


def bill(nano_usd: int, customer: str = "", *tags: str) -> Bill:
    return Bill("app", "p/m", Usage(3, 4, written_tokens=2), nano_usd, labels=Labels(customer, tags))


def test_a_full_memory_forgets_the_oldest_names_and_no_money(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ledger, "LABELLED_LINES_MAX", 2)
    lines = Ledger(None, None)
    for each in (
        bill(1),
        bill(2, "ann"),
        bill(4, "bob"),
        bill(8, "", "red"),
        bill(16, "cy"),
        bill(32, "dee"),
        bill(64),
    ):
        lines.add(each)
    assert {(line.customer, line.tags): line.nano_usd for line in lines.in_memory()} == {
        ("", ()): 65,
        (OTHERS, ()): 6,
        ("", (OTHERS,)): 8,
        ("cy", ()): 16,
        ("dee", ()): 32,
    }


def test_a_backlog_is_handed_over_in_parts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ledger, "LINES_PER_WRITE", 2)
    lines = Ledger(object(), None)
    for number in range(5):
        lines.add(bill(number, f"c{number}"))
    assert [[line.nano_usd for line in lines.take_unwritten()] for _ in range(4)] == [[0, 1], [2, 3], [4], []]


async def test_one_write_takes_lines_of_one_row_corrections_and_the_longest_tags(
    tmp_path: Path, postgres_url: str
) -> None:
    tags = [stored_name("".join(chr(0x20000 + (97 * n + k) ** 2 % 40_000) for k in range(200))) for n in range(32)]
    lines = [line_of(each, 20_000) for each in (bill(1), bill(2, "ann"), bill(4, "ann"), bill(8, "ann", *tags))]
    lines.append(lines[1]._replace(requests=-1, nano_usd=-2))
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=True) as house:
        postgres = house.gateway.ctx.postgres
        for _ in range(2):
            await postgres.execute("SELECT gateway.write_lines(%s)", (to_json([n._asdict() for n in lines]).decode(),))
        whole = await postgres.fetch_all("SELECT is_labelled, requests, nano_usd FROM gateway.ledger ORDER BY 1")
        assert whole == [(False, 2, 2), (True, 4, 24)]
        named = await postgres.fetch_all("SELECT nano_usd, customer, tags FROM gateway.labelled_spend ORDER BY 1")
        assert named == [(8, "ann", []), (16, "ann", tags)]
