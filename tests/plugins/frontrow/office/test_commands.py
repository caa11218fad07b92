"""FrontRow's commands change only what they are asked to, and say why they refuse."""

import io
import re
from argparse import ArgumentParser

import pytest

from plugins import frontrow
from plugins.frontrow.accounts.accounts import AccountExists
from plugins.frontrow.metrics import metrics
from tests.plugins.frontrow.shop import opened

OPERATIONS = """
INSERT INTO frontrow.operations (actor, action, event_id, detail)
SELECT 'ada', 'sell', %s, '{}' FROM generate_series(1, %s)
"""


@pytest.fixture
def run(front_row, capsys, monkeypatch):
    async def run(name, *words):
        command = next(each for each in frontrow.quartet_commands() if each.name == name)
        parser = ArgumentParser()
        command.arguments(parser)
        monkeypatch.setattr("sys.stdin", io.StringIO("a password of some length\n"))
        capsys.readouterr()
        code = await command.run(front_row.ctx, parser.parse_args(map(str, words)))
        return code, "".join(capsys.readouterr())

    return run


async def test_new_password_keeps_the_role_and_finds_the_account_as_the_office_does(front_row, run):
    accounts = front_row.office.accounts
    await run("account", "Ada")
    await run("account", "Zoë", "--role", "door")
    for name in ("Zoë", "zoë ", "Zoe\N{COMBINING DIAERESIS}"):
        assert "Zoë (door) has the new password" in (await run("account", name))[1]
    assert [(each.name, each.role) for each in await accounts.all()] == [("Ada", "organiser"), ("Zoë", "door")]
    with pytest.raises(AccountExists):
        await accounts.add("Zoe\N{COMBINING DIAERESIS}", "a password of some length", "door")
    code, said = await run("account", "Ada", "--role", "door")
    assert (code, "Nothing was changed" in said) == (1, True)
    await run("account", "Zoë", "--role", "box-office")
    assert (await accounts.all())[1].role == "box-office"


@pytest.mark.parametrize("words", [("account", ""), ("account", "x" * 61), ("put-on-sale", "theatre", "  ")])
async def test_unusable_name_is_refused(run, words):
    with pytest.raises(SystemExit):
        await run(*words)


async def test_commands_name_what_they_could_not_do(front_row, run):
    shop = await opened(front_row)
    unpaid, paid = await shop.order(0), await shop.order(1)
    await shop.pay(paid)
    refusals = {
        ("orders", "--event", 999): "there is no event 999",
        ("operations", "--event", 999): "there is no event 999",
        ("block", shop.event_id, shop.seats[2], 999999): "not of this event: 999999",
        ("cancel", paid["id"]): "only an unpaid one",
        ("refund", unpaid["id"]): "only a confirmed one",
    }
    for words, reason in refusals.items():
        code, said = await run(*words)
        assert (code, reason in said) == (1, True), said
    assert (await shop.client.get("/api/frontrow/operations?event_id=999")).status_code == 404
    assert (await run("cancel", unpaid["id"]))[0] == 0
    assert (await shop.see(unpaid))["reason"] == "by the box office"
    assert "nobody can buy" not in (await run("sale", shop.event_id, "open"))[1]
    await front_row.ctx.postgres.execute("UPDATE frontrow.events SET sale_starts_at = '2091-06-15'")
    assert "nobody can buy before 2091" in (await run("sale", shop.event_id, "open"))[1]


async def test_operations_says_when_it_prints_only_the_newest(front_row, run):
    shop = await opened(front_row)
    await front_row.ctx.postgres.execute(OPERATIONS, [shop.event_id, 100])
    assert "the newest" not in (await run("operations", "--event", shop.event_id))[1]
    await front_row.ctx.postgres.execute(OPERATIONS, [shop.event_id, 3])
    code, said = await run("operations", "--event", shop.event_id)
    assert (code, "the newest 100 of 103 operations" in said) == (0, True)
    older = (await shop.client.get(re.search(r"GET (\S+)", said)[1])).json()
    assert (len(older["operations"]), older["has_more"]) == (3, False)
    assert (await shop.client.get("/api/frontrow/operations")).json()["has_more"]


def test_no_metric_has_its_own_name_as_its_help():
    assert [each.name for each in metrics() if each.help.startswith(each.name.removesuffix("_total"))] == []
