"""A gateway, what its operator has typed, and the questions that show its behaviour."""

import copy
import hashlib
import json
import tempfile
from collections import Counter
from contextlib import ExitStack, asynccontextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

import trio

from host.testing_servers import fresh_database
from tests.host.review.kit import site_with, write
from tests.host.sign_in.kit import PROXY_SECRET, signed_in
from tests.plugins.gateway.alerts.kit import Receiver
from tests.plugins.gateway.laws import provider
from tests.plugins.gateway.laws.hosts import run_command, serving
from tests.web.kit import ROOT

API = "/api/gateway"
MODELS = ("one/m", "two/m", "group")
NOBODY = "no key"
MEMBER = "a signed-in member"
CUSTOMERS = ("ann", "bob")
_TOKEN = "the-token-of-the-administrator-0123456789"
_FIRST_SECTION = {
    "providers": {name: {} for name in provider.NAMES},
    "models": {"group": ["one/m"]},
    "prices": {"one/m": {"input": 1, "output": 1}},
    "filters": {"personal_data": {"except_keys": ["a", "b"]}},
}


@dataclass
class Typed:
    """The operator's newest word on everything. A secret appears as its label, such as "text 1" or "a 0"."""

    section: dict = field(default_factory=lambda: copy.deepcopy(_FIRST_SECTION))
    teams: dict = field(default_factory=dict)
    keys: dict = field(default_factory=dict)
    labels: dict = field(default_factory=dict)
    """The labels of each stored key's working secrets, the oldest first."""
    paused: set = field(default_factory=set)
    uploaded_price: float | None = None
    has_uploaded_file: bool = False
    price_in_file: float = 7
    has_spent_much: bool = False


class Question(NamedTuple):
    secret: str
    model: str
    may_be_cached: bool = False
    customer: str = ""


class Answer(NamedTuple):
    """`got` has the provider's name, and the parameters and the prompt that it received."""

    status: int
    got: str = ""
    cost_usd: str = ""


@dataclass
class Surroundings:
    folder: Path
    postgres_server_url: str
    provider_url: str
    workers: int
    webhook: Receiver


def price_list(usd):
    """A list in the format of genai-prices, with a price for two/m."""
    model = {"id": "m", "match": {"equals": "m"}, "prices": {"input_mtok": usd, "output_mtok": usd}}
    return [{"id": "two", "name": "Two", "api_pattern": "http://nowhere", "models": [model]}]


class Site(ExitStack):
    """Has an empty folder and an empty database. `secrets` has the text of every secret so far, by its label."""

    def __init__(self, around, typed, secrets):
        super().__init__()
        self.around = around
        self.typed = typed
        self.secrets = secrets
        self.folder = Path(tempfile.mkdtemp(dir=around.folder))
        self._postgres_url = self.enter_context(fresh_database(around.postgres_server_url))
        self._host = None
        self.keys_made = Counter()
        """How many keys have had each name."""

    @asynccontextmanager
    async def running(self):
        async with serving(self._write(), self.around.workers) as self._host:
            yield self

    async def reload(self, typed):
        """Write the files and reload. If the host refuses them, the operator writes the former ones back."""
        former, self.typed = self.typed, typed
        self._write()
        if await self._host.reload():
            self.keys_made.update(
                typed.section.get("virtual_keys", {}).keys() - former.section.get("virtual_keys", {}).keys()
            )
            return True
        self.typed = former
        self._write()
        return False

    async def command(self, *words):
        await run_command(self._write(), *words)

    async def order(self, method, path, document=None):
        """The answer to an administrator, or None if the gateway refuses."""
        async with self._host.clients() as clients:
            headers = {"authorization": f"Bearer {_TOKEN}"}
            answer = await clients[-1].request(method, API + path, json=document, headers=headers)
        assert answer.status_code < 500, answer.text
        return answer if answer.is_success else None

    async def spend_much(self, secret, customer):
        async with self._host.clients() as clients:
            answer = await self._ask(clients[0], Question(secret, "one/m", customer=customer), provider.COSTLY)
        # A report makes each worker write its bills.
        await self.order("GET", "/keys")
        self.typed.has_spent_much |= answer.status == 200
        return answer.status == 200

    async def behaviours(self):
        """Each worker's answers to all questions."""
        async with self._host.clients() as clients:
            return [await self._behaviour(http) for http in clients]

    async def _behaviour(self, http):
        questions = [Question(secret, model) for secret in self.secrets for model in MODELS]
        questions += [Question(secret, "one/m", customer=name) for secret in self.secrets for name in CUSTOMERS]
        questions.append(Question(NOBODY, "simulated/echo"))
        answers = {question: await self._ask(http, question) for question in questions}
        for secret in self.secrets:
            question = Question(secret, "group", may_be_cached=True)
            answer = await self._ask(http, question)
            # The cache answers even a key whose budget is used up.
            is_spent = answers[Question(secret, "group")].status == 429
            answers[question] = Answer(429) if is_spent else answer
        return answers

    async def _ask(self, http, question, prompt="I am ann@example.org"):
        body = {"model": question.model, "max_tokens": 1, "messages": [{"role": "user", "content": prompt}]}
        if question.may_be_cached:
            body["temperature"] = 0
        headers = {} if question.secret == NOBODY else {"authorization": f"Bearer {self.secrets[question.secret]}"}
        if question.secret == MEMBER:
            headers = signed_in("Ada", "staff")
        headers["x-quartet-customer"] = question.customer
        with trio.fail_after(60):
            answer = await http.post("/v1/chat/completions", json=body, headers=headers)
        if not answer.is_success or question.secret == NOBODY:
            return Answer(answer.status_code)
        # An answer from the cache is free, and a restart may empty the cache.
        cost_usd = "" if question.may_be_cached else answer.headers.get("x-quartet-cost-usd", "")
        return Answer(200, answer.json()["choices"][0]["message"]["content"], cost_usd)

    def _write(self):
        section = copy.deepcopy(self.typed.section)
        section |= {"providers_from_environment": False, "simulated": {"enabled": "on", "first_token": 0}}
        for name, settings in section["providers"].items():
            settings["base_url"] = f"{self.around.provider_url}/{settings.get('base_url', name)}"
        for settings in section.get("virtual_keys", {}).values():
            label = settings["key"]
            settings["key"] = self._file(label, self.secrets.setdefault(label, text_for(label)))
        section["alert_webhook"] = self.around.webhook.setting(self.folder)
        prices = self._file("prices.json", json.dumps(price_list(self.typed.price_in_file)))
        if "price_updates" in section:
            section["price_updates"] = prices
        personal_data = {"file": str(ROOT / "examples/extensions/personal_data.py")}
        site = site_with(self.folder, gateway=section, personal_data=personal_data)
        site["server"]["workers"] = self.around.workers
        site["postgres"] = {"url": self._postgres_url}
        site["admin"] = {"token": self._file("token", _TOKEN)}
        site["sign_in"] = {f"{part}_header": f"Remote-{part}" for part in ("id", "name", "groups")}
        site["sign_in"] |= {"proxy_secret": self._file("proxy-secret", PROXY_SECRET), "private_paths": []}
        return write(self.folder, site)

    def _file(self, name, text):
        (self.folder / name).write_text(text)
        return {"file": str(self.folder / name)}


def text_for(label):
    """A secret that the operator has chosen."""
    return hashlib.sha256(label.encode()).hexdigest()
