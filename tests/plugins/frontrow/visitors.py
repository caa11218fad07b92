"""FrontRow as a public site: requests from loopback are an administrator's, and all others are visitors'."""

import httpx

from host.api import HttpProblem

API = "/api/frontrow"


def only_loopback(scope):
    if scope["client"][0] != "127.0.0.1":
        raise HttpProblem(401, "this needs the admin token")


def client_of(front_row, number=None):
    """The visitor with this number, or the administrator. Requests go straight to the router."""
    address = "127.0.0.1" if number is None else f"203.0.113.{number}"
    transport = httpx.ASGITransport(app=front_row.router, client=(address, 1))
    return httpx.AsyncClient(transport=transport, base_url=f"http://test{API}", timeout=60)
