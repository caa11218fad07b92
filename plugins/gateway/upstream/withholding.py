"""Gives each account only the state that it issued, and keeps a conversation with that account.

State of an unknown issuer is *doubtful*. It goes to the provider, and the request is repeated without it after a
refusal. So is the state of another model at the same account, and of a key that has since been replaced.
"""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field, replace
from typing import Any, Final, Literal

from plugins.gateway.clock import now_ms
from plugins.gateway.core.accepted import is_claude
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.issued.apis import PLACES
from plugins.gateway.core.issued.members import CHAT_PATH, FROM_ANSWERS, remove_members
from plugins.gateway.core.issued.values import Carried, Removal
from plugins.gateway.core.model_rules import REASONING
from plugins.gateway.core.needs import Need
from plugins.gateway.core.providers import described
from plugins.gateway.core.reading import Codec, Outgoing, reading_client_input
from plugins.gateway.core.translation.codec import TranslatingCodec
from plugins.gateway.large_work import computed
from plugins.gateway.providers.identity import Issuer
from plugins.gateway.providers.targets import Target
from plugins.gateway.responses.origins import Origins
from plugins.gateway.upstream.calls import AttemptFailed, Call
from plugins.gateway.upstream.response import UpstreamResponse

_Standing = Literal["own", "doubtful", "foreign"]
_REFUSALS: Final = ("client_error", "invalid", "not_found", "unsupported")
"""The causes of failures that state in the request may explain."""


@dataclass(frozen=True, slots=True)
class Withheld:
    """What a request loses on its way to one account. Its thoughts move to `reasoning_member`, if there is one."""

    values: set[str] = field(default_factory=set)
    members: set[str] = field(default_factory=set)
    reasoning_member: str = ""

    def written(self, call: Call, codec: Codec, body: dict[str, Any], write: Callable[..., Outgoing]) -> Outgoing:
        """The request that `write` makes of a body, without the withheld state. Raises `ApiError` 400."""
        removal = Removal(self.values, isinstance(codec, TranslatingCodec))
        if self.values:
            with reading_client_input():
                body = PLACES[call.endpoint].remove(body, removal)
        outgoing = write(body)
        # This comes last, because a translation writes members too.
        if self.members and outgoing.path == CHAT_PATH:
            remove_members(outgoing, self.members, self.reasoning_member)
        if removal.left_out:
            outgoing.left_out = tuple(dict.fromkeys((*removal.left_out, *outgoing.left_out)))
        return outgoing


@dataclass(frozen=True, slots=True)
class _Sorted:
    foreign: Withheld
    doubtful: Withheld


def carried_by(call: Call) -> Carried | None:
    """What a call has from earlier answers, also in its stored turns. None if that is nothing."""
    places = PLACES.get(call.endpoint)
    if places is None:
        return None
    body = call.body
    if call.state is not None and call.stored_items:
        body = body | {"input": call.stored_items + call.state.items}
    carried = places.carried_by(body)
    return carried if carried.values or carried.members or carried.of_gateway else None


def home_first(call: Call, targets: list[Target], needs: frozenset[Need]) -> list[Target]:
    """The targets with the conversation's issuer first, if it is healthy and can take the request."""
    assert call.origins is not None
    home = call.origins.home
    for member in call.route.members:
        target = member.target
        index = next((index for index, each in enumerate(targets) if each is target), None)
        if index is None or not any(issuer in home for issuer in target.issuers):
            continue
        is_available = target.is_healthy or not target.wait_ms(now_ms(), call.caller())
        if is_available and not member.is_unlikely_to_fit(call.prompt_tokens, needs):
            return [target, *targets[:index], *targets[index + 1 :]]
    return targets


def home_account(call: Call, target: Target) -> int | None:
    """The index of the target's account that the conversation should stay with."""
    home = {issuer.account for issuer in call.origins.home} if call.origins is not None else ()
    return next((index for index, issuer in enumerate(target.issuers) if issuer.account in home), None)


def withheld_from(call: Call, target: Target, account: int) -> Withheld | None:
    """What the first request to this account lacks."""
    return None if call.origins is None else _sort(call, call.origins, target, account).foreign


async def ask_with_own_state(
    call: Call,
    target: Target,
    account: int,
    ask: Callable[[Withheld], Awaitable[UpstreamResponse]],
    write: Callable[[Withheld], Outgoing],
) -> UpstreamResponse:
    """Ask without the foreign state, and once more after a refusal that other state may remedy.

    `write` writes the request that `ask` sends. Raises `AttemptFailed`.
    """
    assert call.origins is not None
    state = _sort(call, call.origins, target, account)
    try:
        return await ask(state.foreign)
    except AttemptFailed as failed:
        second = _after_refusal(state, failed)
        if second is None or not await computed(call.is_large, _differs, write, state.foreign, second):
            raise
    return await ask(second)


def _after_refusal(state: _Sorted, failed: AttemptFailed) -> Withheld | None:
    """What a second request lacks. None if the failure has nothing to do with state."""
    failure = failed.failure
    foreign = state.foreign
    doubtful = state.doubtful
    if not failure.status or failure.cause not in _REFUSALS:
        return None
    # A server that demands the thoughts of earlier turns names their member.
    if "reasoning_content" in foreign.members and "reasoning_content" in failure.error.message:
        return replace(foreign, members=foreign.members - {"reasoning_content"})
    if not doubtful.values and not doubtful.members:
        return None
    return replace(foreign, values=foreign.values | doubtful.values, members=foreign.members | doubtful.members)


def _differs(write: Callable[[Withheld], Outgoing], first: Withheld, second: Withheld) -> bool:
    """A translation may have left the doubtful state out already."""
    try:
        return write(first).content != write(second).content
    except ApiError:
        return False


def _sort(call: Call, origins: Origins, target: Target, account: int) -> _Sorted:
    own = target.issuers[account]
    taken = _members_taken(origins, target, own.server)
    reasoning_member = next((name for name in REASONING if name in taken), "")
    foreign = Withheld(set(origins.of_gateway), reasoning_member=reasoning_member)
    doubtful = Withheld()
    for issued in origins.issued:
        standings = {_standing_of(issuer, own, call) for issuer in issued.issuers}
        if standings == {"foreign"}:
            foreign.values.update(issued.values)
        elif "own" not in standings:
            doubtful.values.update(issued.values)
    for name in origins.members - taken:
        # In other APIs than Chat Completions, the gateway itself would write the member.
        if origins.writers[name] or call.endpoint != "chat":
            foreign.members.add(name)
        elif name in FROM_ANSWERS:
            doubtful.members.add(name)
    return _Sorted(foreign, doubtful)


def _members_taken(origins: Origins, target: Target, server: str) -> set[str]:
    """The members that a target has written itself, or is known to take."""
    taken = {name for name, writers in origins.writers.items() if server in writers}
    return taken.union(described(target.published[0]).message_members)


def _standing_of(issuer: Issuer, own: Issuer, call: Call) -> _Standing:
    if issuer == own:
        return "own"
    if issuer.server != own.server or is_claude(issuer.model) != is_claude(own.model):
        return "foreign"
    is_replaced = call.targets is not None and issuer.account not in call.targets.accounts
    return "doubtful" if issuer.account == own.account or is_replaced else "foreign"
