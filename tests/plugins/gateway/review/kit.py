"""A gateway that reads a real configuration file."""

from contextlib import asynccontextmanager

from tests.host.review.kit import started
from tests.plugins.gateway.kit import admin_client

API = "/api/gateway"
SECRET = "a-key-that-nobody-can-guess"


@asynccontextmanager
async def serving(path):
    async with started(path) as application, admin_client(application) as http:
        yield application, http


async def ask(http, key=SECRET, model="simulated/echo"):
    body = {"model": model, "max_tokens": 1, "messages": [{"role": "user", "content": "hi"}]}
    return (await http.post("/v1/chat/completions", json=body, headers={"x-api-key": key})).status_code


async def create(http, name, **limits):
    return (await http.post(f"{API}/keys", json={"name": name, **limits})).raise_for_status().json()["key"]
