"""Every configuration in the manuals of 0.1.4 to 0.4.0 passes today's check and starts, after the upgrade steps.

The text is that of the release's commit, unchanged. As with `--set`, the test replaces only what belongs to the
reader's machine: addresses, files and programs. Other machines become a closed port on loopback.
"""

import re
import textwrap
import tomllib
from dataclasses import dataclass

import pytest
import trustme

from host.config.errors import value_at
from host.config.toml_text import dotted, toml_lines, toml_value
from host.testing import started_host
from tests.closed_port import CLOSED
from tests.host.fake_plugins import install
from tests.host.review.kit import check, failures, started, stay_on_this_machine
from tests.released.releases import code_of

NOWHERE = f"http://{CLOSED}"
SECRET = "a-secret-that-nobody-can-guess"
TLS = {"certfile": "tls.pem", "keyfile": "tls.pem"}
REPLACED = {
    **TLS,
    **dict.fromkeys(("url", "issuer", "payment_url", "endpoint"), NOWHERE),
    "certificates": [TLS],
    "mail_server": CLOSED,
    "kafka_brokers": CLOSED,
    "command": ["true"],
    "token": {"env": "SECRET"},
}
# The manuals show these two plugins only in parts.
ACME = """
from unittest.mock import create_autospec
from host.api import PluginInfo, hookimpl
from plugins.frontrow.extension import PaymentProvider

def Acme(ctx):
    return create_autospec(PaymentProvider, instance=True)
"""
TIDE = """
from pydantic import BaseModel
from host.api import PluginInfo, hookimpl

class Config(BaseModel):
    greeting: str = ""

@hookimpl
def quartet_info():
    return PluginInfo(summary="Greets.", config=Config)
"""


@dataclass(frozen=True)
class Example:
    source: str
    text: str
    page: str = ""


def blocks(page, language):
    return [textwrap.dedent(block) for block in re.findall(rf"(?ms)^ *```{language}\n(.*?)^ *```", page)]


def examples_of(root):
    for name in ("config.toml", "deploy/cluster/config.toml"):
        yield Example(name, (root / name).read_text())
    for path in sorted(root.rglob("*.md")):
        page = path.read_text()
        # One guide adds its keys to this section, step by step.
        text = "[plugins.frontrow]\n"
        for block in blocks(page, "toml"):
            # These blocks are for pyproject.toml and for Codex.
            if block.startswith(("[project", "[tool")) or "[model_providers." in block:
                continue
            continues = block.startswith("[[") or not block.startswith("[")
            text = text + block if continues else block
            yield Example(str(path.relative_to(root)), text, page)


def write_plugins(example, folder):
    for name in re.findall(r'(?m)^file = "(\w+\.py)"', example.text):
        if name == "acme.py":
            (hooks,) = [block for block in blocks(example.page, "python") if "return Acme" in block]
            source = ACME + hooks
        else:
            # The code follows a line that names the file.
            after_name = re.split(rf"`{re.escape(name)}`[^\n]*\s*(?=```python)", example.page)[1]
            source = blocks(after_name, "python")[0]
        (folder / name).write_text(source)


def for_this_machine(given, postgres_url, redis_url):
    own = {}
    for keys, value in toml_lines(given):
        if keys[-1] in REPLACED and value not in ('""', "[]"):
            own[dotted(keys)] = REPLACED[keys[-1]]
    for name in value_at(given, ("plugins", "gateway", "providers")) or ():
        own[f"plugins.gateway.providers.{name}.base_url"] = NOWHERE
    if value_at(given, ("plugins", "frontrow", "stripe_key")):
        own["plugins.frontrow.stripe_url"] = NOWHERE
    is_unix = str(value_at(given, ("server", "host"))).startswith("unix:")
    own["server.host"] = "unix:socket" if is_unix else "127.0.0.1"
    own |= {"server.port": 0, "data.dir": "data", "postgres.url": postgres_url, "redis.url": redis_url}
    own["overview.prove_at_start"] = False
    if not value_at(given, ("plugins", "gateway", "price_updates", "file")):
        own["plugins.gateway.price_updates.url"] = NOWHERE
    # The upgrade step for a sign-in.
    if "sign_in" in given and "private_paths" not in given["sign_in"]:
        own["sign_in.private_paths"] = []
    return [f"{key}={toml_value(value)}" for key, value in own.items()]


@pytest.mark.long
@pytest.mark.parametrize(("version", "count"), [("0.1.4", 40), ("0.2.0", 45), ("0.3.0", 77), ("0.4.0", 75)])
async def test_each_configuration_of_the_manual_starts(version, count, tmp_path, monkeypatch, postgres_url, redis_url):
    examples = list(examples_of(code_of(version)))
    other_machines = stay_on_this_machine(monkeypatch)
    install(tmp_path, "tide", TIDE)
    monkeypatch.syspath_prepend(tmp_path)
    certificate = trustme.CA().issue_cert("localhost").private_key_and_cert_chain_pem
    for number, example in enumerate(examples):
        folder = tmp_path / str(number)
        folder.mkdir()
        certificate.write_to_path(folder / "tls.pem")
        write_plugins(example, folder)
        path = folder / "config.toml"
        path.write_text(example.text)
        given = tomllib.loads(example.text)
        sets = for_this_machine(given, postgres_url, redis_url)
        with monkeypatch.context() as patch:
            patch.chdir(folder)
            for name in ("SECRET", "AWS_BEARER_TOKEN_BEDROCK", *re.findall(r'env = "(\w+)"', example.text)):
                patch.setenv(name, SECRET)
            verdict = await check(path, sets)
            assert not verdict.is_refused, f"{example.source}: {verdict.text}"
            if value_at(given, ("server", "workers")) in (None, 1):
                async with started(path, sets) as application:
                    assert failures(application) == [], example.source
            else:
                with started_host(path, sets=tuple(sets)) as host:
                    assert "not up" not in "".join(host.output), example.source
    assert other_machines == []
    assert len(examples) == count
