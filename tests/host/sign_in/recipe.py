"""Reads the manual's recipe for oauth2-proxy, and asks a real host which paths that recipe must open."""

import re
import tomllib
from contextlib import asynccontextmanager
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urljoin, urlsplit

from host.commands.doctor import front_door
from host.config.toml_text import toml_value
from host.sign_in.paths import CHECKS
from host.testing import running_host
from plugins.frontrow.pages import BUYERS_PATHS
from tests.host.sign_in.kit import ADMIN_TOKEN, secret_set
from tests.plugins.frontrow.shop import Shop, open_house

ROOT = Path(__file__).parents[3]
MANUAL = (ROOT / "docs/operating/sign-in-proxies.md").read_text()
SHOP_SECTION = (ROOT / "docs/operating/sign-in.md").read_text().partition("## A public ticket shop")[2]
PREFIX = "/quartet"
"""The manual's example."""
OWNERS = ("host", "frontrow", "gateway", "liveboard", "raft", "payments")

_LOADED = re.compile(r'(?:src="|<link [^>]*href="|url\("?|from "|import\(?\s?")([./][^"?#)]*)')
_FILES = (".js", ".css")


def first_block(kind, text=MANUAL):
    return tomllib.loads(re.search(rf"```{kind}\n(.*?)```", text, re.DOTALL)[1])


def _set_below_a_prefix(key):
    section = MANUAL.partition("### oauth2-proxy below a path prefix")[2].partition("\n#")[0]
    return re.search(rf'`{key} = "(.*?)"`', section)[1]


def proxy_settings(*, prefix="", has_shop=False):
    settings = first_block("ini")
    if has_shop:
        settings |= first_block("ini", SHOP_SECTION)
    if prefix:
        settings["skip_auth_routes"] = [route.replace("^/", f"^{prefix}/") for route in settings["skip_auth_routes"]]
        settings["proxy_prefix"] = _set_below_a_prefix("proxy_prefix")
    return settings


def host_settings(*, prefix="", has_shop=False):
    """The keys of `[sign_in]`."""
    settings = first_block("toml")["sign_in"]
    if has_shop:
        settings |= first_block("toml", SHOP_SECTION)["sign_in"]
    if prefix:
        settings["logout_url"] = _set_below_a_prefix("logout_url")
    return settings


@dataclass(frozen=True)
class Paths:
    """Each path is as a client writes it, with the prefix."""

    of_programs: set[str]
    of_buyers: set[str]
    of_people: set[str]


@asynccontextmanager
async def whole_host(folder, sign_in, prefix, **servers):
    """A host with the four systems, the gateway's MCP route and a payment plugin."""
    plugins = {
        "frontrow": first_block("toml", SHOP_SECTION)["plugins"]["frontrow"] | {"samples": False},
        "gateway": {
            "providers_from_environment": False,
            "use_postgres": False,
            "tool_servers": {"tools": {"command": ["false"]}},
        },
        "liveboard": {},
        "raft": {},
        "payments": {
            "file": str(ROOT / "tests/plugins/frontrow/payment_plugin.py"),
            "stripe_url": "http://127.0.0.1:9",
        },
    }
    sets = [f"sign_in.{key}={toml_value(value)}" for key, value in sign_in.items()]
    sets.append(f"server.path_prefix={toml_value(prefix)}")
    sets.append('server.trusted_proxies=["127.0.0.1"]')
    for key in ("admin.token", "plugins.payments.stripe_key", "plugins.payments.stripe_webhook_secret"):
        sets.append(secret_set(folder, key, ADMIN_TOKEN))
    async with running_host(plugins, data_dir=folder, sets=tuple(sets), **servers) as host:
        yield host


def mounts_of(host):
    entries = [entry for owner in OWNERS for entry in host.application.dispatcher.entries_of(owner)]
    assert {entry.owner.name for entry in entries} == set(OWNERS)
    return entries


def _is_below(path, parents):
    return any(f"{path}/".startswith(f"{parent}/") for parent in parents)


async def _loaded_by(host, pages):
    """The pages, and all that they load through other scripts and style sheets."""
    found = set(pages)
    unread = list(pages)
    while unread:
        path = unread.pop()
        answer = await host.http.get(path, headers={"accept": "text/html"})
        assert answer.status_code == 200, path
        for link in _LOADED.findall(answer.text):
            loaded = urlsplit(urljoin(path, link)).path
            if loaded not in found and loaded.endswith(_FILES):
                unread.append(loaded)
            found.add(loaded)
    return found


async def _paths_of_buyers(host, prefix):
    host.http.headers["x-admin-token"] = ADMIN_TOKEN
    shop = Shop(None, host.http, *await open_house(host.http))
    order = await shop.order(0)
    del host.http.headers["x-admin-token"]
    pages = ("programme", "lost-tickets", f"events/{shop.event_id}", f"orders/{order['id']}")
    found = await _loaded_by(host, [f"{prefix}/frontrow/{page}" for page in pages])
    found.add(order["url"])
    found.add(f"{prefix}/frontrow/shop/terms")
    found.add(f"{prefix}/api/frontrow/holds")
    found.add(f"{prefix}/-/live/api/frontrow/events/{shop.event_id}/changes")
    for parent in BUYERS_PATHS:
        is_covered = any(_is_below(path, [prefix + parent]) for path in found)
        assert is_covered or parent.startswith("/api/"), f"add a page below {parent} to this function"
    return found


async def paths_of(host, prefix):
    """The host must have the manual's public shop."""
    mounts = mounts_of(host)
    for_programs = {*CHECKS, "/metrics", front_door.PATH}
    for entry in mounts:
        # The host's own mounts of this kind are the steps of its sign-in, which a proxy replaces.
        checks_keys_itself = entry.own_sign_in and entry.owner.name != "host"
        if checks_keys_itself or entry.owner.name == "payments":
            for_programs |= {entry.path, f"{entry.path}/below"}
    for_everybody = (*for_programs, *BUYERS_PATHS, "/assets", "/api/frontrow")
    for_people = {entry.path for entry in mounts if not _is_below(entry.path, for_everybody)}
    return Paths(
        of_programs={prefix + path for path in for_programs},
        of_buyers=await _paths_of_buyers(host, prefix),
        of_people={prefix + path for path in for_people},
    )
