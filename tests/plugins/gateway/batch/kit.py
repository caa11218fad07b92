"""Input files of batches."""

from typing import Any

from pydantic_core import to_json

from tests.plugins.gateway.kit import House

CHAT = "/v1/chat/completions"


def line(number: int, model: str = "simulated/echo", **more: Any) -> dict[str, Any]:
    body = {"model": model, "messages": [{"role": "user", "content": f"line {number}"}]}
    return {"custom_id": f"c-{number}", "method": "POST", "url": CHAT, "body": body, **more}


def as_file(lines: list[dict[str, Any]]) -> bytes:
    return b"\n".join(map(to_json, lines))


async def upload(house: House, key: str, content: bytes, purpose: str = "batch") -> Any:
    """Without a key, the administrator uploads the file."""
    return await house.http.post(
        "/v1/files",
        files={"file": ("a.jsonl", content)},
        data={"purpose": purpose},
        headers={"x-api-key": key} if key else {},
    )
