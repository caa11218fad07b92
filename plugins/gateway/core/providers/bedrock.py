"""Amazon Bedrock."""

from typing import Final

from plugins.gateway.core.descriptions import Description, InLiteLlm, Rule, Wording
from plugins.gateway.core.model_rules import Accepted

DESCRIPTION: Final = Description(
    dialect="bedrock",
    base_url="https://bedrock-runtime.{region}.amazonaws.com",
    key_variable="AWS_BEARER_TOKEN_BEDROCK",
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
)
