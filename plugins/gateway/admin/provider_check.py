"""Tests a configured provider with one small request, or by asking for its models.

A test has its own targets. An open breaker therefore does not stop it, and its failure opens no breaker for clients.
"""

import secrets
import time
from dataclasses import dataclass
from typing import Annotated, Any, Final, Literal

import trio
from pydantic import BaseModel, ConfigDict, Field

from host.api import HttpProblem
from plugins.gateway.admin.key_check import Inquiry, check_key
from plugins.gateway.api.generation import Generation, generation
from plugins.gateway.api.inner_client import CHAT, InnerClient
from plugins.gateway.api.shared_state import SharedState
from plugins.gateway.config.settings import Settings
from plugins.gateway.core.dialects.openai import error_of
from plugins.gateway.core.errors import ApiError, Failure
from plugins.gateway.core.reading import Malformed
from plugins.gateway.providers.provider import Provider
from plugins.gateway.providers.targets import PRICES_NOT_LOADED
from plugins.gateway.upstream.provider_models import LIST_PATHS, names_in
from plugins.gateway.upstream.response import failure_of

TIMEOUT_S: Final = 30.0
OUTPUT_TOKENS_MAX: Final = 16
"""The lowest limit that OpenAI's Responses API accepts."""
MODELS_SHOWN: Final = 500
DETAIL_CHARS_MAX: Final = 600
ADVICE: Final = {
    "wrong_key": "The provider refused the key. Check api_key or its environment variable, and the key's rights.",
    "no_credentials": "The gateway got no credentials from their plugin or from Google. Check the log.",
    "unreachable": "The provider cannot be reached. Check base_url, the network, the proxy and the certificate.",
    "timeout": "The provider did not answer in time.",
    "unknown_model": "The provider does not know this model. Check its name, and that base_url has the right path.",
    "wrong_address": "This address does not answer like the provider's API. Check base_url and kind.",
    "no_credit": "The provider accepted the key, but its account has no credit.",
    "rate_limited": "The provider accepted the key, but its rate limit is used up. Try again later.",
    "refused": "The provider refused the request. Check that the model serves this endpoint.",
    "provider_error": "The provider failed. Try again later.",
}
"""The reasons for a failed test, each with its message."""
_CHECKED_BY_REQUEST: Final = "That list is public, so the test checked the key with one small request to a model."
_UNCHECKED: Final = "That list is public, and the test could not check the key. Enter a model to check it."


class ProviderTest(BaseModel):
    """What to ask the provider. Without a model, the test asks for the list of models, and checks the key."""

    model_config = ConfigDict(extra="forbid", frozen=True, str_strip_whitespace=True)

    model: Annotated[str, Field(max_length=256)] = ""
    endpoint: Literal["chat", "embeddings"] = "chat"


@dataclass(frozen=True, slots=True)
class _Passed:
    message: str
    models: tuple[str, ...] = ()


async def check_provider(name: str, test: ProviderTest, current: Generation, shared: SharedState) -> dict[str, Any]:
    """Test each of a provider's keys once, without retries. The ledger and the request log show the requests.

    The result describes the first failure. `failed_keys` counts from 1, in the order of the configuration.

    Raises:
        HttpProblem: 404 there is no such provider, 422 it has no list of models, 503 the prices are not loaded.
    """
    provider = current.targets.providers.get(name)
    if provider is None:
        raise HttpProblem(404, "there is no provider of this name")
    if not test.model and provider.dialect not in LIST_PATHS:
        raise HttpProblem(422, f"{name} has no list of models: enter a model")
    if test.model and current.targets.awaits_prices and not provider.is_simulated:
        raise HttpProblem(503, f"{PRICES_NOT_LOADED} Try again later.")
    inquiry = Inquiry(shared.transport, trio.current_time() + TIMEOUT_S)
    outcomes: dict[int, _Passed | ApiError] = {}

    async def ask_with(index: int) -> None:
        settings = _for_one_attempt(current.settings, provider, index)
        own = generation(settings, shared, price_list=current.targets.price_list)
        alone = own.targets.providers[name]
        outcomes[index] = await (_ask_model(own, name, test) if test.model else _ask_for_list(own, inquiry, alone))

    began, keys = time.perf_counter(), len(provider.accounts)
    async with trio.open_nursery() as nursery:
        for index in range(keys):
            nursery.start_soon(ask_with, index)
    duration_ms = round((time.perf_counter() - began) * 1000, 1)
    failed = [index for index in range(keys) if isinstance(outcomes[index], ApiError)]
    document = _document(outcomes[failed[0] if failed else 0], provider, test)
    about = {"provider": name, "model": test.model, "duration_ms": duration_ms}
    return about | document | {"keys": keys, "failed_keys": [index + 1 for index in failed]}


def _document(outcome: _Passed | ApiError, provider: Provider, test: ProviderTest) -> dict[str, Any]:
    """`status` is the status that a client of the gateway would get."""
    if isinstance(outcome, _Passed):
        models = [provider.without_secrets(name) for name in sorted(outcome.models)[:MODELS_SHOWN]]
        return {"passed": True, "status": 200, "reason": "", "message": outcome.message, "detail": "", "models": models}
    reason = _reason_of(outcome, has_model=bool(test.model))
    has_own_token = provider.lease is not None and provider.supplier is None
    advice = provider.entrance.token_advice if has_own_token and reason == "wrong_key" else ""
    return {
        "passed": False,
        "status": outcome.status,
        "reason": reason,
        "message": advice or ADVICE[reason],
        "detail": provider.without_secrets(outcome.message)[:DETAIL_CHARS_MAX],
        "models": [],
    }


def _reason_of(error: ApiError, *, has_model: bool) -> str:
    if error.code == "upstream_authentication":
        return "wrong_key"
    if error.code == "credentials_unavailable":
        return "no_credentials"
    if error.code in ("upstream_unreachable", "connect_timeout"):
        return "unreachable"
    if error.code == "upstream_malformed":
        return "wrong_address"
    if error.status == 404:
        return "unknown_model" if has_model else "wrong_address"
    if error.status == 429:
        return "no_credit" if error.type == "insufficient_quota" else "rate_limited"
    if error.status == 504:
        return "timeout"
    return "refused" if error.status < 500 else "provider_error"


def _for_one_attempt(settings: Settings, provider: Provider, key_index: int) -> Settings:
    """These settings with one key, without retries, and without groups, whose names could hide a model."""
    providers = dict(settings.providers)
    if provider.name in providers and providers[provider.name].api_keys:
        one_key = {"api_key": provider.accounts[key_index].key, "api_keys": ()}
        providers[provider.name] = providers[provider.name].model_copy(update=one_key)
    retries = settings.retries.model_copy(update={"rounds": 1, "attempts_max": 1})
    clocks = settings.clocks.model_copy(update={"total": min(settings.clocks.total, TIMEOUT_S)})
    changes = {"providers": providers, "retries": retries, "clocks": clocks, "models": {}, "direct_models": ("*",)}
    return settings.model_copy(update=changes)


async def _ask_model(own: Generation, name: str, test: ProviderTest) -> _Passed | ApiError:
    body: dict[str, Any] = {"model": f"{name}/{test.model}"}
    if test.endpoint == "chat":
        body |= {"messages": [{"role": "user", "content": "Say OK."}], "max_tokens": OUTPUT_TOKENS_MAX}
    else:
        body["input"] = "OK"
    path = CHAT if test.endpoint == "chat" else "/v1/embeddings"
    client = InnerClient(body, f"provider-test-{secrets.token_hex(8)}", "", path)
    await client.ask(own.api)
    if client.status == 200:
        return _Passed(f"{test.model} answered.")
    # The client's error lacks the provider's reason. The key's rest has it.
    for target in own.targets.known():
        for rest in target.rests.values():
            if rest.failure.reason:
                return _with_reason(rest.failure)
    code, message, kind, _ = error_of(client.answer)
    return ApiError(client.status, code, message, type=kind)


async def _ask_for_list(own: Generation, inquiry: Inquiry, provider: Provider) -> _Passed | ApiError:
    if (failure := await provider.renew_credentials()) is not None:
        return failure.error
    answer = await inquiry.ask(provider, LIST_PATHS[provider.dialect])
    if isinstance(answer, Failure):
        return _with_reason(answer)
    try:
        models = names_in(answer)
    except Malformed as error:
        return failure_of(provider, error).error
    listed = f"The provider lists {len(models):,} model{'' if len(models) == 1 else 's'}."
    model = next(iter((*provider.models, *models)), "")
    verdict = await check_key(inquiry, provider, model)
    if not verdict.is_certain and model:
        outcome = await _ask_model(own, provider.name, ProviderTest.model_construct(model=model))
        if isinstance(outcome, _Passed):
            return _Passed(f"{listed} {_CHECKED_BY_REQUEST}", models)
        if outcome.code == "upstream_authentication":
            return outcome
    if verdict.refusal is not None:
        return _with_reason(verdict.refusal)
    return _Passed(listed if verdict.is_certain else f"{listed} {_UNCHECKED}", models)


def _with_reason(failure: Failure) -> ApiError:
    """The error with the provider's words, which ordinary clients do not get."""
    error = failure.error
    if not failure.reason:
        return error
    return ApiError(error.status, error.code, f"{error.message}. It answered {failure.status}: {failure.reason}")
