"""The page of the gateway's error codes."""

import json
from typing import Final

from plugins.gateway.core.errors import ApiError
from plugins.gateway.realtime.session import INTERNAL_ERROR, POLICY_VIOLATION
from tests.manual.generated.tools.calls import files_in
from tests.manual.generated.tools.error_tables import PLACEHOLDERS, SOURCE, Group, sections
from tests.manual.generated.tools.errors import PASSED_ON, PROBLEM, Computed, Maker, Source
from tests.manual.generated.tools.values import Unknown
from tests.manual.regenerate import Page

_EXAMPLE: Final = ApiError(400, "unknown_parameter", "Unknown parameter: 'size'.", param="size").document()
_ABOUT_THREAD: Final = ApiError(400, None, "", param="thread").anthropic_document("")["error"]["details"]
_INTRODUCTION: Final = f"""\
This page lists the error codes that the gateway sends to clients. The code is in the field `error.code`:

```json
{json.dumps(_EXAMPLE, indent=2)}
```

Clients of Anthropic's Messages API get the same status and message in Anthropic's format, which has no code.
Errors about a malformed request may have the code `null`. When a provider sends a code of its own, the gateway usually
passes that code on. The administration API answers with [Quartet's HTTP errors](../operating/errors.md) instead, such
as `edit-conflict`.

{PLACEHOLDERS}
The settings that a message names are in the section `[plugins.gateway]` of `config.toml`."""
_ABOUT_KEYS: Final = """\
After a rate limit, wait for the time in the header `Retry-After`.
If the message is the provider's own, your account at the provider has reached its limit or has no credit."""
_ABOUT_REQUESTS: Final = f"""\
If the model cannot take a part of the request, remove that part or use another model.
If the request is too large, send less or raise `body_bytes_max`.

An id is also not found if it has expired or belongs to another key. Then send the whole conversation.
If Anthropic's `thread` cannot be continued, `error.details.error_code` is `{_ABOUT_THREAD["error_code"]}`, and
Anthropic's SDK sends the whole conversation by itself."""
_ABOUT_PROVIDERS: Final = """\
The client gets one of these only when no other model of its [group](routing.md) could answer, or when the answer had
already begun. Try again, or add a fallback. If the error stays, [test the provider](providers.md#testing-a-provider).

[The request log](operating.md#the-request-log) shows what each provider answered, such as its reason for refusing the
gateway's credentials. The timeouts are in
[`[plugins.gateway.clocks]`](../operating/configuration-keys.md#pluginsgatewayclocks)."""
_ABOUT_FILTERS: Final = """\
A [filter](../plugins/gateway.md) is a plugin that checks or changes requests and answers.
Its setting `allow` lets content pass that the filter cannot read."""
_ABOUT_STORAGE: Final = "Try again. If the error stays, `/readyz?verbose` shows whether a health check fails."
_ABOUT_BATCHES: Final = """\
These codes have no HTTP status. They are in the `errors` of a batch, in a batch's error file, or in the `error` of a
background response."""
_GROUPS: Final = (
    Group(
        "Errors about keys, limits and budgets",
        _ABOUT_KEYS,
        lambda row: bool({401, 403, 429} & set(row.statuses)) and not row.comes_from("/filters/"),
    ),
    Group("Errors in the request", _ABOUT_REQUESTS),
    Group(
        "Errors of a provider",
        _ABOUT_PROVIDERS,
        lambda row: row.is_server_error and row.comes_from("/core/", "/upstream/", "_lease.py"),
    ),
    Group("Errors of filters", _ABOUT_FILTERS, lambda row: row.comes_from("/filters/", "/extension_calls.py")),
    Group("Errors of the gateway and its storage", _ABOUT_STORAGE, lambda row: row.is_server_error),
    Group("Errors in batches and background responses", _ABOUT_BATCHES, lambda row: not row.statuses),
)
_CLOSE_CODES: Final = f"""\
## Close codes of Realtime sessions

If the provider closes [a Realtime session](realtime.md), the client gets the provider's close code.
The gateway has two codes of its own:

| close code | meaning |
| --- | --- |
| `{POLICY_VIOLATION}` | The key is no longer valid, or its budget is used up. The close reason is the error code. |
| `{INTERNAL_ERROR}` | The connection to the provider broke. Open a new session. |"""
_MAKERS: Final = (
    Maker("ApiError", ("status", "code", "message")),
    Maker("UpstreamError", ("message",), default_status=502),
    Maker("_BadLine", ("code", "message")),
    PROBLEM,
)
_OF_PROVIDER: Final = Computed("The provider's own message.")
_COMPUTED: Final = {
    "plugins/gateway/admin/provider_check.py:_ask_model": PASSED_ON,
    "plugins/gateway/admin/provider_check.py:_with_reason": PASSED_ON,
    "plugins/gateway/api/background_responses.py:_answer_of": PASSED_ON,
    "plugins/gateway/api/sending.py:error_frame": PASSED_ON,
    "plugins/gateway/batch/lines.py:check_input": PASSED_ON,
    "plugins/gateway/core/dialects/bedrock_errors.py:_said": _OF_PROVIDER,
    "plugins/gateway/core/errors.py:document": PASSED_ON,
    "plugins/gateway/core/errors.py:failure_of_status": _OF_PROVIDER,
    "plugins/gateway/core/errors.py:with_wait": PASSED_ON,
    "plugins/gateway/core/reading.py:raise_if_error": PASSED_ON,
    "plugins/gateway/demo/shares.py:_refusal": PASSED_ON,
    # Of the kinds of extensions, only filters send this error to a client.
    "plugins/gateway/extension_calls.py:_failure": Computed(given={"self.kind": "filter"}),
    "plugins/gateway/extension_calls.py:use": Computed("The filter's own reason."),
    "plugins/gateway/keys/people.py:serve_person": Computed(
        "The message says why the person who is signed in gets no key, for example because they are in no team.",
        given={"problem.status": [403, Unknown()]},
    ),
    "plugins/gateway/mcp/connections.py:send": PASSED_ON,
}


def pages() -> list[Page]:
    source = Source(files_in("plugins/gateway", but=("simulated/",)), _COMPUTED)
    errors = [error for maker in _MAKERS for error in source.made_by(maker)]
    errors += source.documents()
    source.check()
    blocks = [_INTRODUCTION, sections(errors, _GROUPS), _CLOSE_CODES]
    return [Page("gateway/errors.md", "The gateway's error codes", SOURCE, "\n\n".join(blocks))]
