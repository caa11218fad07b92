"""Counts each bill against the limits and budgets of its accounts, and writes it into the ledger."""

from dataclasses import replace
from typing import Final

from plugins.gateway.budgets.ledger import Ledger
from plugins.gateway.budgets.refusals import TEAM
from plugins.gateway.budgets.reservations import Budgets
from plugins.gateway.clock import now_ms
from plugins.gateway.core.bills import Bill
from plugins.gateway.keys.admission import Admission, Key
from plugins.gateway.keys.limits import LocalLimits

TEMPORARY: Final = "temporary:"
"""Begins the id of a key for the gateway's own requests, which has no lines in the ledger."""


class Billing:
    """The one way by which spend is recorded."""

    def __init__(self, admission: Admission, limits: LocalLimits, budgets: Budgets, ledger: Ledger) -> None:
        self._admission = admission
        self._limits = limits
        self._budgets = budgets
        self._ledger = ledger

    def add(self, bill: Bill) -> None:
        """The team that reserved pays, also if the key has left it since."""
        admission, tenant, team = self._admission, bill.tenant, bill.team
        key = admission.with_id(tenant) or Key(tenant)
        if team is None:
            team = key.team_name
            bill = bill._replace(team=team)
        elif team != key.team_name:
            key = replace(key, team_name=team, team=admission.teams.get(team))
        self._limits.bill(key, bill.usage, bill.nano_usd, now_ms())
        if tenant:
            self._budgets.bill(tenant, bill.nano_usd)
        if team:
            self._budgets.bill(f"{TEAM}{team}", bill.nano_usd)
        if not tenant.startswith(TEMPORARY):
            self._ledger.add(bill)
            self._budgets.expect_lines()
