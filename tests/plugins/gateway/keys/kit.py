"""Making keys, and asking with them."""

from typing import Any

from tests.plugins.gateway.kit import House

STRANGER = {"x-forwarded-for": "203.0.113.9"}


async def ask(house: House, key: str, model: str = "simulated/echo", text: str = "hello") -> Any:
    body = {"model": model, "messages": [{"role": "user", "content": text}]}
    headers = {"authorization": f"Bearer {key}", "cache-control": "no-store"} if key else {}
    return await house.http.post("/v1/chat/completions", json=body, headers=headers)


def code(answer: Any) -> Any:
    return answer.json()["error"]["code"]


async def make(house: House, name: str, **limits: Any) -> str:
    answer = await house.http.post("/api/gateway/keys", json={"name": name, **limits})
    assert answer.status_code == 201, answer.text
    return str(answer.json()["key"])
