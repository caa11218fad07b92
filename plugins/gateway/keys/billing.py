"""Counts each bill against the limits and budgets of its accounts, and writes it into the ledger."""

from dataclasses import replace
from typing import Final

from plugins.gateway.budgets.estimates import Payer
from plugins.gateway.budgets.ledger import Ledger, line_of
from plugins.gateway.budgets.periods import period_of
from plugins.gateway.budgets.refusals import TEAM
from plugins.gateway.budgets.reservations import Budgets
from plugins.gateway.budgets.tenants import member_tenant
from plugins.gateway.clock import now_ms
from plugins.gateway.core.bills import Bill
from plugins.gateway.core.key_ids import tag_in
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
        key = self._key_of(bill)
        if bill.team is None:
            bill = bill._replace(team=key.team_name)
        self._limits.bill(key, bill.usage, bill.nano_usd, now_ms())
        for tenant in self._tenants_of(key):
            self._budgets.bill(tenant, bill.nano_usd)
        if key.customer_named is not None and (customer := key.customer_named(key, bill.labels.customer)):
            customer.spending.add(bill.nano_usd, period_of(customer.budget_period))
            self._budgets.bill(customer.tenant, bill.nano_usd, customer.budget_period)
        if not bill.tenant.startswith(TEMPORARY):
            self._ledger.add(bill)
            self._budgets.expect_lines()
            self._budgets.results.note_bill(bill.request_id)

    def payer_of(self, bill: Bill) -> Payer | None:
        """The accounts and the line that `add` would charge. None for a temporary key."""
        if bill.tenant.startswith(TEMPORARY):
            return None
        key = self._key_of(bill)
        tenants = self._tenants_of(key)
        if key.customer_named is not None and (customer := key.customer_named(key, bill.labels.customer)):
            tenants.append(customer.tenant)
        line = line_of(bill._replace(team=key.team_name), period_of("day"))
        return Payer(tenants, line._asdict())

    def _key_of(self, bill: Bill) -> Key:
        """The bill's key, in the bill's team."""
        admission = self._admission
        team = bill.team
        key = admission.with_id(bill.tenant) or Key(bill.tenant)
        if team is None or team == key.team_name:
            return key
        member = admission.subaccounts.named(self._member_tenant(bill.tenant, team))
        return replace(key, team_name=team, team=admission.teams.get(team), member=member)

    def _tenants_of(self, key: Key) -> list[str]:
        """A member's spend is booked without a budget too, so that a later budget finds it."""
        tenants = [key.tenant] if key.tenant else []
        if key.team_name:
            tenants.append(f"{TEAM}{key.team_name}")
            if member := self._member_tenant(key.tenant, key.team_name):
                tenants.append(member)
        return tenants

    def _member_tenant(self, key_id: str, team: str) -> str:
        """Empty for a key that nobody owns."""
        if "." not in key_id or not any(self._admission.owner_of(key_id)):
            return ""
        return member_tenant(team, tag_in(key_id))
