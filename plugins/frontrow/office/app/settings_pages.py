"""The organiser's name and address, and the accounts of the office."""

from typing import Any

from quart import redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue

from plugins.frontrow.accounts.accounts import NAME_CHARS_MAX, ROLES, AccountExists, LastOrganiser
from plugins.frontrow.office.app.forms import Form
from plugins.frontrow.office.app.guard import Guard
from plugins.frontrow.office.app.inputs import FLAG, Takes, texts
from plugins.frontrow.office.app.sign_in_pages import read_password
from plugins.frontrow.office.app.texts import say
from plugins.frontrow.sale.performances import Organiser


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

    @Takes(texts("name", "address", "email", "tax_number"))
    async def save_settings(self) -> ResponseReturnValue:
        form = Form(await request.form)
        organiser = Organiser(
            form.text("name"), form.text("address", chars_max=500), form.email("email"), form.text("tax_number")
        )
        if form.errors:
            return await self._page(form), 422
        # A sale of a moment ago gets its invoice with the details that were valid then.
        await self._office().orders.invoices.issue_due()
        await self._office().sale.performances.set_organiser(organiser)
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

    @Takes({"remove": FLAG, **texts("role", "password")})
    async def change_account(self, account_id: int) -> ResponseReturnValue:
        accounts, form = self._office().accounts, Form(await request.form)
        try:
            if form.is_checked("remove"):
                await accounts.remove(account_id)
            else:
                role = form.choice("role", ROLES)
                password = read_password(form) if form.values.get("password") else ""
                if form.errors:
                    error = next(iter(form.errors.values()))
                    return await self._page(Form({}), account_error=error, open_account=account_id), 422
                await accounts.set_role(account_id, role)
                if password:
                    await accounts.set_password(account_id, password)
        except LastOrganiser:
            text = say("This is the only organiser. Make another one first.")
            return await self._page(Form({}), account_error=text, open_account=account_id), 409
        return redirect(url_for("settings", saved=1), 303)

    async def _page(self, form: Form, *, new_account: Form | None = None, **more: Any) -> str:
        office = self._office()
        return await render_template(
            "settings.html",
            form=form,
            new_account=new_account or Form({}),
            organiser=await office.sale.performances.organiser(),
            accounts=await office.accounts.all(),
            **more,
        )
