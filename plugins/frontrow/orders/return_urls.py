"""Where a payment page sends the buyer: to FrontRow's shop, or to a configured page of the organiser's own."""

from collections.abc import Collection

from host.api import HttpProblem, Postgres
from plugins.frontrow.orders.details import KEEP_RETURN_URL


def check_return_url(url: str, allowed: Collection[str]) -> None:
    """Raise `HttpProblem` 422 for an unlisted page. The page learns the order's id, which opens the tickets."""
    if url and url not in allowed:
        text = "return_url must be exactly one of the addresses in plugins.frontrow.return_urls"
        errors = [{"pointer": "#/return_url", "detail": text}]
        raise HttpProblem(422, text, type="return-url-unknown", title="Unknown return address", errors=errors)


async def keep_return_url(postgres: Postgres, order_id: str, url: str) -> None:
    """Store an order's first address. Its payment page may exist by the time of a second one."""
    if url:
        await postgres.execute(KEEP_RETURN_URL, [url, order_id])


def ways_back(public_url: str, return_url: str, order_id: str, event_id: int, language: str) -> tuple[str, str]:
    """The addresses for a buyer who has paid, and for one who gives up."""
    if return_url:
        page = f"{return_url}{'&' if '?' in return_url else '?'}order={order_id}"
        return f"{page}&paid=1", page
    shop = f"{public_url.rstrip('/')}/frontrow"
    return f"{shop}/orders/{order_id}?paid=1&lang={language}", f"{shop}/events/{event_id}?lang={language}"
