"""The dashboard's public view: counts of requests, but no keys, teams, real model names or real spend.

A model's name can identify a customer or an account, as those of fine-tuned models and ARNs do.
Prices are public, so the tokens that were paid for would give the spend away.
"""

import secrets
from collections.abc import Collection
from hashlib import blake2s
from typing import Any, Final

_PUBLIC_NAMES: Final = ("", "demo", "proof")


class PublicView:
    """Replaces the names of real models by pseudonyms, so that the page can still draw one lane per model.

    `is_demo`: the gateway reaches only simulated providers, so its money is invented.
    """

    def __init__(self, simulated_providers: Collection[str], *, is_demo: bool = False) -> None:
        self._is_demo = is_demo
        self._simulated_providers = simulated_providers
        self._salt = secrets.token_bytes(16)

    def document(self, document: dict[str, Any]) -> dict[str, Any]:
        """The document of `/api/gateway/stats`."""
        public = document | {"targets": [self._target(target) for target in document["targets"]]}
        if not self._is_demo:
            public |= dict.fromkeys(("cost_usd", "saved_usd", "tokens"))
        if "latest" in document:
            public["latest"] = [self.request(record) for record in document["latest"]]
        return public

    def request(self, record: dict[str, Any]) -> dict[str, Any]:
        """A finished request."""
        model = record["model"] if self._is_public(record["model"]) else self._pseudonym(record["model"])
        target = self._target_name(record["target"])
        public = record | {"key": "", "team": "", "model": model, "target": target, "cost_nano_usd": 0}
        return public if self._is_demo else public | {"input_tokens": 0, "output_tokens": 0}

    def step(self, step: dict[str, Any]) -> dict[str, Any]:
        """A step of a request in progress."""
        return step | {"target": self._target_name(step["target"])} if "target" in step else step

    def _target(self, target: dict[str, Any]) -> dict[str, Any]:
        name = self._target_name(target["name"])
        return target | {"name": name, "model": name.partition("/")[2]}

    def _target_name(self, name: str) -> str:
        return name if self._is_public(name) else f"{name.partition('/')[0]}/{self._pseudonym(name)}"

    def _is_public(self, name: str) -> bool:
        return name in _PUBLIC_NAMES or name.partition("/")[0] in self._simulated_providers

    def _pseudonym(self, name: str) -> str:
        return f"model-{blake2s(name.encode(), key=self._salt, digest_size=3).hexdigest()}"
