"""Each field of each API arrives, is named as left out, or is refused by its name."""

from typing import Any

import pytest
from anthropic.types.message_create_params import MessageCreateParamsBase
from openai.types.chat.completion_create_params import CompletionCreateParamsBase
from openai.types.responses.response_create_params import ResponseCreateParamsBase

from tests.plugins.gateway.core.fields import APIS, FIELDS, OURS, fate_of

SDKS: dict[str, Any] = {
    "chat": CompletionCreateParamsBase,
    "responses": ResponseCreateParamsBase,
    "messages": MessageCreateParamsBase,
}


@pytest.mark.parametrize("endpoint", FIELDS)
def test_no_field_is_lost(endpoint: str) -> None:
    for field in FIELDS[endpoint]:
        for api in APIS:
            if api != endpoint:
                assert fate_of(endpoint, field, api) in ("yes", "left out", "refused"), (field, api)


@pytest.mark.parametrize("endpoint", FIELDS)
def test_every_field_that_the_sdk_has_is_looked_at(endpoint: str) -> None:
    looked_at = {field.partition(":")[0].partition(".")[0] for field in FIELDS[endpoint]}
    assert set(SDKS[endpoint].__annotations__) <= looked_at | OURS
