"""The office's page for the shop's name, logo, colour and legal texts."""

from typing import Final

import trio
from quart import redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue

from host.api import PluginContext
from plugins.frontrow.core.colours import read_colour
from plugins.frontrow.office.app.forms import Form
from plugins.frontrow.office.app.guard import Guard
from plugins.frontrow.office.app.inputs import FILE, FLAG, Takes, texts
from plugins.frontrow.office.app.texts import say
from plugins.frontrow.office.pictures import InvalidPicture, to_logo
from plugins.frontrow.sale.shop import DOCUMENTS, Logo, read_settings, read_shop, save_logo, save_settings
from plugins.frontrow.sale.shop_routes import DEFAULT_COLOUR, shop_document

NAME_CHARS_MAX: Final = 80
DOCUMENT_CHARS_MAX: Final = 100_000
"""About 40 printed pages."""
LOGO_BYTES_MAX: Final = 10 * 1024 * 1024


class ShopPages:
    """For organisers only."""

    def __init__(self, guard: Guard, ctx: PluginContext) -> None:
        self._ctx = ctx
        guard.add("/shop", self.shop, post=self.save_shop)

    @Takes(query=texts("saved"))
    async def shop(self) -> ResponseReturnValue:
        return await self._page(Form({}), saved=say("Saved.") if "saved" in request.args else "")

    @Takes({"logo": FILE, "no_logo": FLAG, **texts("name", "colour", *DOCUMENTS)})
    async def save_shop(self) -> ResponseReturnValue:
        form = Form(await request.form)
        settings = {name: form.text(name, chars_max=DOCUMENT_CHARS_MAX) for name in DOCUMENTS}
        settings |= {"name": " ".join(form.text("name", chars_max=NAME_CHARS_MAX).split()), "colour": _colour(form)}
        logo = await self._logo(form)
        if form.errors:
            return await self._page(form), 422
        await save_settings(self._ctx.postgres, settings)
        if logo or form.is_checked("no_logo"):
            await save_logo(self._ctx.postgres, logo)
        return redirect(url_for("shop", saved=1), 303)

    async def _logo(self, form: Form) -> Logo | None:
        upload = (await request.files).get("logo")
        content = upload.read(LOGO_BYTES_MAX + 1) if upload else b""
        if len(content) > LOGO_BYTES_MAX:
            form.refuse("logo", say("A picture has at most {most} MB.", most=LOGO_BYTES_MAX // 1024**2))
        elif content:
            try:
                return await trio.to_thread.run_sync(to_logo, content, limiter=self._ctx.threads)
            except InvalidPicture:
                form.refuse("logo", say("A picture is a JPEG, PNG or WebP file."))
        return None

    async def _page(self, form: Form, saved: str = "") -> str:
        return await render_template(
            "shop.html",
            form=form,
            saved=saved,
            settings=await read_settings(self._ctx.postgres),
            shop=shop_document(await read_shop(self._ctx.postgres), has_samples=False),
            default_colour=DEFAULT_COLOUR,
            name_chars_max=NAME_CHARS_MAX,
        )


def _colour(form: Form) -> str:
    """The chosen colour. A colour picker cannot be empty, so the default colour stands for no choice."""
    typed = form.text("colour")
    colour = read_colour(typed)
    if typed and colour is None:
        form.refuse("colour", say("A colour, such as #8a1538."))
    return "" if colour in (None, DEFAULT_COLOUR) else str(colour)
