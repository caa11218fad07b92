"""Puts a performance on sale through FrontRow's API, on this checkout's host or on the last release's."""

from typing import Any

import httpx

from host.testing import ADMIN_HEADERS


def put_on_sale(url: str, name: str, timeout_s: float = 60, **where: Any) -> dict[str, Any]:
    """Create an open event in a `sample` or a `venue_id`, and return the API's answer."""
    event = {"name": name, **where}
    with httpx.Client(base_url=url, headers=ADMIN_HEADERS, timeout=timeout_s) as client:
        answer = client.post("/api/frontrow/events", json=event | {"tax_rate": 0})
        if answer.status_code == 422:
            # 0.4.0 takes no tax rate here.
            answer = client.post("/api/frontrow/events", json=event)
    created: dict[str, Any] = answer.raise_for_status().json()
    return created
