"""The organiser's office: an app of Quart, mounted at `/frontrow/office`."""

from contextlib import aclosing
from pathlib import Path
from typing import Any, Final

import trio
from jinja2 import FileSystemLoader, Template
from quart import render_template
from quart.typing import ResponseReturnValue
from quart_trio import QuartTrio

from host.api import HttpProblem, OutcomeUnknown, PluginContext, ServiceUnavailable, TemplateCache
from plugins.frontrow.office.app.attention_pages import AttentionPages
from plugins.frontrow.office.app.buyer_pages import BuyerPages
from plugins.frontrow.office.app.exchange_pages import ExchangePages
from plugins.frontrow.office.app.guard import Guard, OfficeOf, refusal
from plugins.frontrow.office.app.guest_pages import GuestPages
from plugins.frontrow.office.app.import_pages import ImportPages
from plugins.frontrow.office.app.inputs import InputCheck
from plugins.frontrow.office.app.invoice_pages import InvoicePages
from plugins.frontrow.office.app.money_pages import MoneyPages
from plugins.frontrow.office.app.order_page import OrderPage
from plugins.frontrow.office.app.order_pages import OrderPages
from plugins.frontrow.office.app.performance_fields import rate_refusal
from plugins.frontrow.office.app.performance_pages import PerformancePages
from plugins.frontrow.office.app.place_pages import PlacePages
from plugins.frontrow.office.app.plan_pages import PlanPages
from plugins.frontrow.office.app.price_pages import PricePages
from plugins.frontrow.office.app.refund_pages import RefundPages
from plugins.frontrow.office.app.rehearsal_pages import RehearsalPages
from plugins.frontrow.office.app.reservation_pages import ReservationPages
from plugins.frontrow.office.app.seating_pages import SeatingPages
from plugins.frontrow.office.app.sell_pages import SellPages
from plugins.frontrow.office.app.settings_pages import SettingsPages
from plugins.frontrow.office.app.setup_pages import SetupPages
from plugins.frontrow.office.app.shop_pages import ShopPages
from plugins.frontrow.office.app.sign_in_pages import SignInPages
from plugins.frontrow.office.app.texts import say
from plugins.frontrow.office.app.ticket_pages import TicketPages
from plugins.frontrow.office.app.voucher_pages import VoucherPages
from plugins.frontrow.office.sent_forms import SentForms
from plugins.frontrow.office.tax_guard import RateUndecided
from plugins.frontrow.orders.store import NoOrder

OFFICE: Final = "/frontrow/office"
WEB: Final = Path(__file__).parents[4] / "web" / "frontrow" / "office"
BODY_BYTES_MAX: Final = 16 * 1024 * 1024
"""The largest form has a plan of a stadium, or a photograph."""
_PIECES_PER_TURN: Final = 300


class _PacedTemplate(Template):
    """Lets other tasks run while a long page is rendered. A macro's output is one piece."""

    async def render_async(self, *arguments: Any, **values: Any) -> str:
        pieces = []
        async with aclosing(self.generate_async(*arguments, **values)) as rendered:
            async for piece in rendered:
                pieces.append(piece)
                if len(pieces) % _PIECES_PER_TURN == 0:
                    await trio.lowlevel.checkpoint()
        return "".join(pieces)


def build_app(ctx: PluginContext, office: OfficeOf) -> QuartTrio:
    """The app for one run of the plugin. `office` is asked at each request."""
    app = QuartTrio(__name__, template_folder=str(WEB), static_folder=str(WEB / "static"))
    app.jinja_loader = FileSystemLoader([WEB, WEB.parents[1]])
    # Quart would stop sending an answer after a minute, and the host has limits of its own.
    app.config["RESPONSE_TIMEOUT"] = None
    app.config["MAX_CONTENT_LENGTH"] = app.config["MAX_FORM_MEMORY_SIZE"] = BODY_BYTES_MAX
    # What nobody here expects is answered, logged and counted by the host.
    app.config["PROPAGATE_EXCEPTIONS"] = True
    app.jinja_env.trim_blocks = app.jinja_env.lstrip_blocks = True
    app.jinja_env.template_class = _PacedTemplate
    app.jinja_env.bytecode_cache = TemplateCache()
    guard = Guard(app, office, SentForms(ctx.postgres))
    SignInPages(guard, ctx)
    SettingsPages(guard)
    ShopPages(guard, ctx)
    SetupPages(guard, ctx)
    AttentionPages(guard, ctx)
    PerformancePages(guard, ctx)
    PricePages(guard)
    SeatingPages(guard, ctx)
    PlanPages(guard)
    SellPages(guard)
    order_page = OrderPage(guard, ctx)
    for pages in (OrderPages, PlacePages, TicketPages, RefundPages, InvoicePages, BuyerPages):
        pages(guard, ctx, order_page)
    ExchangePages(guard, ctx, order_page)
    ReservationPages(guard, ctx, order_page)
    GuestPages(guard, ctx)
    ImportPages(guard, ctx)
    MoneyPages(guard, ctx)
    RehearsalPages(guard)
    VoucherPages(guard, ctx)
    InputCheck(app)

    @app.errorhandler(HttpProblem)
    async def refuse(problem: HttpProblem) -> ResponseReturnValue:
        return await refusal(problem.status, problem.detail)

    @app.errorhandler(RateUndecided)
    async def ask_for_rate(error: RateUndecided) -> ResponseReturnValue:
        return await refusal(422, rate_refusal(error))

    @app.errorhandler(NoOrder)
    @app.errorhandler(404)
    @app.errorhandler(405)
    async def miss(error: Exception) -> ResponseReturnValue:
        return await refusal(404, say("There is no such page in the office."))

    @app.errorhandler(ServiceUnavailable)
    @app.errorhandler(OutcomeUnknown)
    async def wait(error: Exception) -> ResponseReturnValue:
        ctx.log.warning("the office cannot answer now", error=str(error))
        return await render_template("away.html", may_have_happened=isinstance(error, OutcomeUnknown)), 503

    return app
