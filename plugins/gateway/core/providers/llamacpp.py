"""The server of llama.cpp, on the operator's own machine."""

from typing import Final

from plugins.gateway.core.descriptions import Description, InLiteLlm, Wording
from plugins.gateway.core.model_rules import Accepted

DESCRIPTION: Final = Description(
    dialect="openai",
    base_url="http://127.0.0.1:8080/v1",
    key_variable="",
    position=160,
    source="The answers of llama-server",
    # Its own Responses ignore `text.format`, and call a cut answer completed.
    accepted=Accepted(apis=("chat",)),
    has_own_engine=True,
    wordings=(
        Wording(
            meaning="generation", words=r"failed to parse (input|tool call)", source="Its 500 for the model's output"
        ),
        Wording(
            meaning="context_length",
            words=r"exceeds the available context|exceed_context_size|too large to process",
            source="Its 400 and 500",
        ),
        Wording(
            meaning="unsupported",
            words=r"input is not supported|not_supported_error|requires --\w|failed to (load|decode) image",
            source="Its 400, 500 and 501 for tools and images",
        ),
        Wording(
            meaning="unsupported",
            words=r"jinja exception|failed to parse (grammar|messages|tools)",
            source="Its 400 and 500",
        ),
    ),
    litellm=InLiteLlm(needs_key=False),
    # common/chat.cpp in llama.cpp
    message_members=("reasoning_content",),
)
