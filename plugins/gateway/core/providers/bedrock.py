"""Amazon Bedrock."""

from typing import Final

from plugins.gateway.core.descriptions import Description, InLiteLlm, Rule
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
    otel_name="aws.bedrock",
    price_list_name="aws",
    litellm=InLiteLlm(names=("bedrock_converse",), needs_key=False),
)
