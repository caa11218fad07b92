"""Describes a request, so that its failure is held only against requests like it.

A provider answers 500 when it is broken, and also for some inputs. The gateway cannot tell which it was. It therefore
remembers who failed, and lets other requests try.
"""

import zlib
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Any, Final

from plugins.gateway.core.estimate import Media
from plugins.gateway.core.needs import needs_of

TENANTS_MIN: Final = 3
"""When a target fails for this many keys, the cause is the target."""
KINDS_MIN: Final = 3
"""When a target fails for this many kinds of one key's requests, it is expected to fail for all of them."""
OUTPUT_LIMITS: Final = ("max_completion_tokens", "max_tokens", "max_output_tokens")
_FORM_ONLY: Final = frozenset({"stream", "stream_options"})


@dataclass(frozen=True, slots=True)
class Caller:
    """One request, without its content.

    `kind` is equal for requests of one key and user with the same endpoint, parameter names, capabilities and rough
    size. `request` is equal for the same bytes. `tokens` is the prompt plus the output limit.
    """

    tenant: str
    kind: int
    request: int
    tokens: int


@dataclass(frozen=True, slots=True)
class Report:
    """One failure of a target. `is_certain`: no input can have caused it.

    `is_impatient`: the client did not wait as long as the gateway would have, so the target may only be slow.
    """

    caller: Caller | None
    is_certain: bool
    is_impatient: bool = False


def caller_of(
    tenant: str, endpoint: str, body: Mapping[str, Any], raw: bytes, prompt_tokens: int, media: Media | None = None
) -> Caller:
    """Describe a request. This reads all of it, so call it only when a target is in trouble."""
    output_tokens = output_limit_of(body)
    sizes = [tokens.bit_length() // 3 for tokens in (prompt_tokens, output_tokens)]
    needs = sorted(needs_of(body, media))
    traits = (tenant, body.get("user"), endpoint, sorted(body.keys() - _FORM_ONLY), needs, sizes)
    request = zlib.crc32(raw or ascii(body).encode())
    return Caller(tenant, zlib.crc32(ascii(traits).encode()), request, prompt_tokens + output_tokens)


def output_limit_of(body: Mapping[str, Any]) -> int:
    """The most tokens that a request asks for, or 0 if it does not say."""
    return next((limit for name in OUTPUT_LIMITS if isinstance(limit := body.get(name), int) and limit > 0), 0)


def is_concerned(caller: Caller, reports: Collection[Report], requests_min: int | None) -> bool:
    """Whether these failures predict that the caller's request fails too.

    They do for everybody if half of them are certain, or if `TENANTS_MIN` keys have failed. Otherwise they do for a
    request that has failed before, and for a kind of which `requests_min` different requests have failed. Failures
    of `KINDS_MIN` kinds count for all kinds of their key. An impatient client's failures count only for their own kind,
    and only while the caller has another target (`requests_min` is not None).
    """
    failed = [report.caller for report in reports if report.caller is not None and not report.is_impatient]
    if sum(report.is_certain for report in reports) * 2 >= len(reports):
        return True
    if len({each.tenant for each in failed}) >= TENANTS_MIN:
        return True
    own = [each for each in failed if each.tenant == caller.tenant]
    is_any_kind = len({each.kind for each in own}) >= KINDS_MIN
    if requests_min is not None:
        impatient = (report.caller for report in reports if report.is_impatient)
        own += [each for each in impatient if each is not None and each.kind == caller.kind]
    requests = {each.request for each in own if is_any_kind or each.kind == caller.kind}
    return caller.request in requests or (requests_min is not None and len(requests) >= requests_min)
