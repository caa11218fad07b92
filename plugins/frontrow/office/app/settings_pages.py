"""The organiser's name and address, and the accounts of the office."""

from typing import Any

from quart import redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue

from plugins.frontrow.accounts.accounts import NAME_CHARS_MAX, ROLES, Account, AccountExists, Accounts, LastOrganiser
from plugins.frontrow.office.app.edits import SHOWN_FIELD, Fields, Stored, is_from_page, merge
from plugins.frontrow.office.app.forms import Form
from plugins.frontrow.office.app.guard import Guard
from plugins.frontrow.office.app.inputs import FLAG, Takes, texts
from plugins.frontrow.office.app.sign_in_pages import read_password
from plugins.frontrow.office.app.texts import say
from plugins.frontrow.office.locked import ACCOUNTS, ORGANISER, locked
from plugins.frontrow.sale.performances import Organiser, Performances


class SettingsPages:
    """For organisers alone."""

    def __init__(self, guard: Guard) -> None:
        self._office = guard.office
        guard.add("/settings", self.settings, post=self.save_settings)
        guard.add_action("/accounts", self.add_account)
        guard.add_action("/accounts/<int:account_id>", self.change_account)

    @Takes(query=texts("saved"))
    async def settings(self) -> ResponseReturnValue:
        saved = say("Saved.") if "saved" in request.args else ""
        return await self._page(Form({}), saved=saved)

    @Takes(texts("name", "address", "email", "tax_number", SHOWN_FIELD))
    async def save_settings(self) -> ResponseReturnValue:
        form = Form(await request.form)
        # A sale of a moment ago gets its invoice with the details that were valid then.
        await self._office().orders.invoices.issue_due()
        async with locked(self._office().programme.postgres, ORGANISER) as postgres:
            performances = Performances(postgres)
            stored = _organiser_fields(await performances.organiser())
            merge(form, stored)
            organiser = Organiser(
                form.text("name"),
                form.text("address", chars_max=500),
                form.email("email", stored["email"].text),
                form.text("tax_number"),
            )
            if not form.errors:
                await performances.set_organiser(organiser)
        if form.errors:
            return await self._page(form), form.refusal_status
        return redirect(url_for("settings", saved=1), 303)

    @Takes(texts("account_name", "role", "account_password"))
    async def add_account(self) -> ResponseReturnValue:
        form = Form(await request.form)
        name = form.text("account_name", chars_max=NAME_CHARS_MAX, is_required=True)
        role = form.choice("role", ROLES)
        password = read_password(form, "account_password")
        if not form.errors:
            try:
                await self._office().accounts.add(name, password, role)
                return redirect(url_for("settings", saved=1), 303)
            except AccountExists:
                form.refuse("account_name", say("Somebody has this name already."))
        return await self._page(Form({}), new_account=form), 422

    @Takes({"remove": FLAG, **texts("role", "password", SHOWN_FIELD)})
    async def change_account(self, account_id: int) -> ResponseReturnValue:
        form = Form(await request.form)
        try:
            if form.is_checked("remove"):
                await self._office().accounts.remove(account_id)
            else:
                await self._save_account(account_id, form)
        except LastOrganiser:
            form.refuse_conflict("role", say("This is the only organiser. Make another one first."))
        if form.errors:
            error = next(iter(form.errors.values()))
            page = await self._page(Form({}), account_error=error, open_account=account_id, account_form=form)
            return page, form.refusal_status
        return redirect(url_for("settings", saved=1), 303)

    async def _save_account(self, account_id: int, form: Form) -> None:
        password = read_password(form) if form.values.get("password") else ""
        async with locked(self._office().programme.postgres, ACCOUNTS) as postgres:
            accounts = Accounts(postgres)
            stored = next((each for each in await accounts.all() if each.id == account_id), None)
            if stored is not None:
                merge(form, _account_fields(stored))
            elif is_from_page(form):
                form.refuse_conflict("role", say("Somebody else has removed this account."))
            role = form.choice("role", ROLES)
            if form.errors:
                return
            await accounts.set_role(account_id, role)
        if password:
            await self._office().accounts.set_password(account_id, password)

    async def _page(self, form: Form, *, new_account: Form | None = None, **more: Any) -> str:
        office = self._office()
        organiser = await office.sale.performances.organiser()
        return await render_template(
            "settings.html",
            form=form,
            empty=Form({}),
            new_account=new_account or Form({}),
            organiser=organiser,
            organiser_fields=_organiser_fields(organiser),
            accounts=await office.accounts.all(),
            account_fields=_account_fields,
            **more,
        )


def _organiser_fields(organiser: Organiser) -> Fields:
    return {
        "name": Stored(say("Name"), organiser.name),
        "email": Stored(say("E-mail for questions"), organiser.email),
        "address": Stored(say("Address"), organiser.address),
        "tax_number": Stored(say("Tax number"), organiser.tax_number),
    }


def _account_fields(stored: Account) -> Fields:
    roles = {"organiser": say("Organiser"), "box-office": say("Box office"), "door": say("Door")}
    return {"role": Stored(say("Role"), stored.role, roles[stored.role])}
