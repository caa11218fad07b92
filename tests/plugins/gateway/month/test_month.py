"""A short run of the judge, and checks of the judge itself. `make soak-month` runs the whole month."""

import ast
from pathlib import Path

import pytest

from tests.needs import missing
from tests.plugins.frontrow.life.clock import HOW_TO_INSTALL, find_library
from tests.plugins.gateway.month.account import OPUS, Account
from tests.plugins.gateway.month.days import SHORT, open_month
from tests.plugins.gateway.month.provider import DIRECT, GATEWAY
from tests.plugins.gateway.month.verdicts import Budget, Verdicts

TOKENS_PER_USD = 200_000


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_three_eventful_days_keep_all_promises():
    if find_library() is None:
        missing(HOW_TO_INSTALL)
    with open_month() as month:
        month.live(SHORT)
    assert not month.verdicts.faults, month.verdicts.report()
    spent = {f"refused on a spent budget: {work}" for work in ("Claude Code", "Realtime")}
    assert {*spent, "cut by a kill", "settled", "refused until the price came"} <= set(month.verdicts.counts)


def judge_after(*costs_usd: float) -> tuple[Account, Verdicts]:
    """Ann has $5 a day, and has made requests of these costs. The job ann-0 costs $1 directly."""
    account = Account(lambda: 0)
    account.charge(DIRECT, "ann-0", OPUS, {"input": TOKENS_PER_USD})
    for usd in costs_usd:
        account.charge(GATEWAY, "ann-1", OPUS, {"input": usd * TOKENS_PER_USD})
    return account, Verdicts(account, [Budget("ann", ("ann",), 5, "day")])


@pytest.mark.parametrize(
    ("spent_usd", "job", "answer", "is_fault"),
    [
        (3.9, "ann-0", "no budget", True),
        (4.1, "ann-0", "no budget", False),
        (4.1, "ann-0", "another answer", True),
        (5.5, "ann-9", "no budget", True),
        (0, "ann-0", "no price", True),
    ],
)
def test_only_a_budget_that_cannot_pay_excuses_a_refusal(spent_usd, job, answer, is_fault):
    _, verdicts = judge_after(spent_usd)
    verdicts.compare(job, "work", "the answer", answer)
    assert bool(verdicts.faults) == is_fault


@pytest.mark.parametrize(
    ("billed_usd", "unpriced", "unsettled_usd", "is_fault"),
    [
        (2.98, 0, 0, False),
        (2.96, 0, 0, True),
        (3.04, 0, 1, True),
        (2, 0, 1, False),
        (0, 2, 0, False),
        (0, 1, 0, True),
    ],
)
def test_a_bill_may_lack_only_what_it_shows_as_unknown_or_unsettled(billed_usd, unpriced, unsettled_usd, is_fault):
    account, verdicts = judge_after(1, 2)
    row = {"key": "ann", "model": f"anthropic/{OPUS}", "nano_usd": billed_usd * 1e9, "unpriced_requests": unpriced}
    assert any(verdicts.differences(account.today(), [row], {"ann": unsettled_usd})) == is_fault


@pytest.mark.parametrize(("costs_usd", "is_fault"), [((2, 2, 2), False), ((2, 2, 2, 2), True)])
def test_a_budget_may_be_exceeded_by_one_request(costs_usd, is_fault):
    account, verdicts = judge_after(*costs_usd)
    verdicts.check_budgets(account.today())
    assert bool(verdicts.faults) == is_fault


def test_the_judge_imports_neither_the_gateway_nor_its_prices():
    nodes = [node for file in Path(__file__).parent.glob("*.py") for node in ast.walk(ast.parse(file.read_text()))]
    names = [node.module for node in nodes if isinstance(node, ast.ImportFrom)]
    names += [alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names]
    assert not {name.partition(".")[0] for name in names} & {"plugins", "host", "genai_prices"}
