"""A former name behaves like one that its module defines, and today's code never loads the forwarders."""

import re
from importlib import import_module
from pathlib import Path
from types import SimpleNamespace

import pytest

from host.api import Router
from host.http.problem_pages import ProblemPage
from plugins.frontrow.core.demo_ids import DEMO_PAYMENT_PREFIX
from plugins.frontrow.office.audit_routes import OPERATIONS, AuditRoutes
from plugins.frontrow.orders.demo_payments import DemoPaymentProvider
from plugins.frontrow.orders.desk_payments import DeskPaymentProvider
from plugins.frontrow.orders.payments import Refused
from quartet_raft import runner
from quartet_raft.comparison import Comparison
from quartet_raft.core.store.history import History
from quartet_raft.network.forward import Forwarder

ROOT = Path(__file__).parents[2]


def test_todays_code_imports_no_forwarder():
    files = [file for top in ("host", "plugins", "quartet_raft") for file in (ROOT / top).rglob("*.py")]
    assert [file for file in files if re.search(r"quartet(\.| import )former", file.read_text("utf-8"))] == []


def test_star_imports_former_names_and_unknown_names_are_errors():
    scope = {}
    exec("from quartet_raft.runner import *", scope)
    assert scope["Shell"] is scope["NodeRunner"]
    with pytest.raises(AttributeError, match="has no attribute 'Hull'"):
        _ = runner.Hull


def test_setting_a_former_name_warns_that_it_has_no_effect():
    metrics = import_module("plugins.frontrow.metrics")
    with pytest.warns(UserWarning, match=r"metrics\.INTERVAL_S has no effect"):
        metrics.INTERVAL_S = 5.0
    assert metrics.INTERVAL_S == 5.0
    del metrics.INTERVAL_S
    assert metrics.INTERVAL_S == 1.0


def test_former_method_adds_the_routes():
    added = []
    routes = AuditRoutes(None, None)
    routes.add_to(SimpleNamespace(include=added.append))
    AuditRoutes.add_to(routes, Router())
    assert added == [routes]
    assert OPERATIONS


def provider(name):
    async def answer(*_):
        return name

    return SimpleNamespace(capture=answer, refund=answer)


async def test_each_payment_wrapper_picks_only_its_own_payments():
    demo, desk = DemoPaymentProvider(provider("real"), provider("simulated")), DeskPaymentProvider(provider("real"))
    ids = ("pay_1", f"{DEMO_PAYMENT_PREFIX}1", "desk_1")
    assert [await demo.refund(each, 5) for each in ids] == ["real", "simulated", "real"]
    assert [await desk.capture(each, 5) for each in ids[:2]] == ["real", "real"]
    assert (await desk.capture("desk_1", 5)).captured == 5
    with pytest.raises(Refused):
        await desk.refund("desk_1", 5)


async def test_problem_page_takes_the_arguments_of_both_releases():
    async def no_plugin_page(document, request):
        return None

    def site_page(problem, path, person):
        return f"{problem['status']} {path}"

    pages = SimpleNamespace(problem=site_page, plugin_problem=no_plugin_page)
    start = {"type": "http.response.start", "status": 404, "headers": [(b"content-type", b"application/problem+json")]}
    body = {"type": "http.response.body", "body": b"{}"}
    for head, sent in [(False, b"404 /x"), (True, b"")]:
        page = ProblemPage(pages, "/x", head=head)
        assert (page.instead_of(start), page.instead_of(body)[1]["body"]) == ([], sent)
    page = ProblemPage(pages, SimpleNamespace(path="/y", method="GET", person=None))
    assert (await page.instead_of(start), (await page.instead_of(body))[1]["body"]) == ([], b"404 /y")


async def test_rafts_classes_keep_their_former_members():
    async def propose_all(*arguments):
        return arguments

    assert await Forwarder.propose(SimpleNamespace(propose_all=propose_all), 2, b"a", 5) == (2, (b"a",), 5)
    history, changes = History(), [(revision, revision, b"a", b"new", b"") for revision in (2, 3)]
    for change in changes:
        history.add(change)
    assert history.copy_from(3).all_from(0) == changes[1:]
    assert Comparison(1, SimpleNamespace(is_canonical=False), 0, 0).is_reordered is False
