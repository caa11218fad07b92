"""Amazon Bedrock."""

import re
from typing import Any, Final

from plugins.gateway.core.descriptions import Description, HintWording, InLiteLlm, Rule, Wording
from plugins.gateway.core.families import nova
from plugins.gateway.core.model_rules import Accepted
from plugins.gateway.core.translation.efforts import THREE

WITHOUT_STRICT: Final = re.compile(
    r"claude-(3|(opus|sonnet)-4-(1-)?2025|opus-4-[78])|amazon\.nova-[a-z2]|meta\.llama|deepseek\.r1|palmyra-x[45]"
    r"|mistral-(large|small)-24|pixtral-large|gemma-3-4b|cohere\.command-r|ai21\.jamba"
)
"""Models that lack structured outputs at Bedrock, or are reported to refuse a strict tool there."""
WITHOUT_CACHE: Final = re.compile(r"\b(meta|mistral|deepseek|qwen|cohere)\.|openai\.gpt-oss")
"""Bedrock refuses cache markers for these models."""
WITH_RESULT_STATUS: Final = "amazon.nova"
"""Besides Claude, only these models take the status of a tool's result (botocore, `ToolResultBlock`)."""


def is_claude(model: str) -> bool:
    """Whether the name of a model says that it is one of Anthropic's."""
    # A deployment may name its model as Anthropic does.
    return "anthropic.claude" in model or model.startswith(("claude-", "anthropic/claude-"))


def effort_fields(model: str, effort: str) -> tuple[dict[str, Any], str]:
    """The model's own fields for an effort, and the effort that they stand for. Claude has rules of its own."""
    common = THREE.get(effort, "medium")
    if nova.THINKING.search(model):
        if effort == "none":
            return {"reasoningConfig": {"type": "disabled"}}, effort
        return {"reasoningConfig": {"type": "enabled", "maxReasoningEffort": common}}, common
    if "openai.gpt-oss" in model:
        return {"reasoning_effort": common}, common
    return {"reasoning_effort": effort} if effort else {}, effort


DESCRIPTION: Final = Description(
    dialect="bedrock",
    base_url="https://bedrock-runtime.{region}.amazonaws.com",
    key_variable="AWS_BEARER_TOKEN_BEDROCK",
    address_variables=("AWS_BEDROCK_BASE_URL", "ANTHROPIC_BEDROCK_BASE_URL"),
    # Makers of models, then where profiles may send a request.
    prefixes=(
        *("anthropic.", "amazon.", "meta.", "cohere.", "mistral.", "deepseek.", "qwen.", "openai.", "ai21."),
        *("us.", "us-gov.", "eu.", "apac.", "jp.", "au.", "global.", "arn:aws:bedrock:", "arn:aws-us-gov:bedrock:"),
    ),
    position=40,
    source="botocore's description of the service bedrock-runtime",
    wire_format="converse",
    rules=(
        Rule(
            models=r"(.*\.)?titan-embed",
            accepted=Accepted(batch_max=1),
            source="Titan's `inputText`, which is one text",
        ),
        Rule(
            models=r"(.*\.)?embed",
            accepted=Accepted(batch_max=96),
            source="docs.aws.amazon.com/bedrock/latest/userguide/model-parameters-embed.html",
        ),
    ),
    wordings=(
        Wording(
            meaning="context_length",
            words=r"input is too long",
            source="Its ValidationException for Claude: aws-samples/bedrock-chat#95",
        ),
        Wording(
            meaning="context_length",
            words=r"number of input tokens exceeds",
            source="Its reported ValidationException for Nova",
        ),
        Wording(
            meaning="context_length",
            words=r"too many input tokens",
            source="Its reported ValidationException for Titan",
        ),
        Wording(
            meaning="context_length",
            words=r"malformed input request: (#/(texts/\d+|prompt|inputText): )?expected maxLength: \d{4}",
            source="Its ValidationException for Titan and Cohere: aws-samples/bedrock-access-gateway#41",
        ),
        Wording(
            meaning="not_found",
            words=r"model identifier is invalid|on-demand throughput isn",
            source="Its ValidationException",
        ),
    ),
    hint_wordings=(
        HintWording(
            words=r"extraneous key \[{hint}\]",
            source="Its recorded ValidationException",
        ),
        HintWording(words=r"{hint} failed to satisfy constraint", source="Its ValidationException for a number"),
    ),
    otel_name="aws.bedrock",
    price_list_name="aws",
    litellm=InLiteLlm(
        names=("bedrock_converse",),
        needs_key=False,
        modes={
            "image_generation": r"stability\.|titan-image|nova-canvas",
            "video_generation": r"nova-reel|luma\.ray",
            "realtime": r"nova-.*sonic",
            "embedding": r"[.-]embed",
            # LiteLLM has routes of its own to agents and imported models, such as agent/ID.
            "other_route": r"^[\w-]+/",
        },
    ),
    request_id_header=b"x-amzn-requestid",
)
