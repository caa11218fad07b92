"""The customers of a key that have an exception, with their spend: as JSON, and on `/gateway/keys/{name}/customers`."""

import heapq
from collections.abc import Mapping
from typing import Any, Final

from pydantic import BaseModel, ConfigDict, Field

from host.api import HttpProblem, Operation, PluginContext, Request, Response, json_response
from plugins.gateway.admin.viewer import MEMBERS, Viewer
from plugins.gateway.core.labels import stored_name
from plugins.gateway.keys.admission import Admission
from plugins.gateway.keys.balances import balance_of_account
from plugins.gateway.keys.manager import KeyManager


class CustomerQuery(BaseModel):
    """Which customers to show."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    customer: str | None = Field(default=None, description="Only this customer, who need not have an exception.")
    after: str | None = Field(default=None, description="The `next` of the page before.")
    limit: int = Field(default=100, ge=2, le=500, description="The most customers to show.")


_PARAMETERS: Final = tuple(
    {"name": name, "in": "query", "description": CustomerQuery.model_fields[name].description, "schema": {"type": kind}}
    for name, kind in (("customer", "string"), ("after", "string"), ("limit", "integer"))
)


class CustomerBudgetRoutes:
    """The handler and the page's data. A caller sees the customers of the keys that the caller may see."""

    def __init__(self, ctx: PluginContext, admission: Admission, keys: KeyManager) -> None:
        self._ctx = ctx
        self._admission = admission
        self._keys = keys

    @Operation(
        "GET",
        "/api/gateway/keys/{name}/customers",
        "The budgets and the spend of the customers with an exception, in the order of their names",
        responses={200: "The `customers`, and `next` if there are more", 404: "No such key"},
        parameters=_PARAMETERS,
        admin_or=MEMBERS,
    )
    async def list_customers(self, request: Request) -> Response:
        """One page of a key's exceptions."""
        viewer = Viewer(self._ctx, self._keys, request)
        _, document = await self._customers(viewer, request)
        return json_response(document, headers={"Cache-Control": "no-store"})

    async def page(self, request: Request) -> Mapping[str, Any]:
        """The data of the page."""
        try:
            viewer = Viewer(self._ctx, self._keys, request)
        except HttpProblem:
            return {"is_admin": False}
        key, document = await self._customers(viewer, request)
        return document | {
            "is_admin": viewer.is_admin,
            "is_member": True,
            "key": key,
            "asked": request.query.get("customer"),
            "may_edit": viewer.manages(key["team"]) and not key["configured"],
        }

    async def _customers(self, viewer: Viewer, request: Request) -> tuple[dict[str, Any], dict[str, Any]]:
        """The key as it is listed, and the answer."""
        query = request.query_as(CustomerQuery)
        if query.customer is not None and query.after is not None:
            raise HttpProblem(422, "after: one customer has no further pages. Remove it, or remove customer")
        await self._keys.refresh()
        listed = viewer.key(request.params["name"])
        key = self._admission.by_name[listed["name"]]
        exceptions = key.customer_budgets.exceptions
        if query.customer is None:
            later = (name for name in exceptions if query.after is None or name > query.after)
            names = heapq.nsmallest(query.limit + 1, later)
        else:
            names = [stored_name(query.customer)]
        accounts = [self._admission.subaccounts.customer(key, name) for name in names[: query.limit]]
        for account in accounts:
            account.recount()
        await self._keys.budgets.flush(*accounts)
        customers = [balance_of_account(each) | {"exception": exceptions.get(each.label)} for each in accounts]
        return listed, {"customers": customers, "next": accounts[-1].label if len(names) > len(accounts) else None}
