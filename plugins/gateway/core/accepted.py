"""The table of what providers and models accept. Unknown models get the request unchanged.

The sources are the request types of the providers' SDKs, and their lists of models.
"""

import re
from dataclasses import replace
from functools import lru_cache
from typing import Final

from plugins.gateway.core.chat_fitting import CACHE_MARKERS
from plugins.gateway.core.model_rules import BOTH as BOTH
from plugins.gateway.core.model_rules import Accepted as Accepted
from plugins.gateway.core.model_rules import OpenAiApi as OpenAiApi
from plugins.gateway.core.model_rules import Trait as Trait
from plugins.gateway.core.needs import Need
from plugins.gateway.core.translation.turns import STRICT_GEMINI

_PENALTIES: Final = ("presence_penalty", "frequency_penalty")
_SAMPLING: Final = ("temperature", "top_p", *_PENALTIES)
_MAX_TOKENS: Final = {"max_tokens": "max_completion_tokens"}
_OLD_MAX_TOKENS: Final = {"max_completion_tokens": "max_tokens"}
_THREE: Final = ("low", "medium", "high")
_THINKING: Final[tuple[OpenAiApi, ...]] = ("responses", "chat")
_HINTS: Final = (
    *("stream_options", "store", "safety_identifier", "verbosity", "web_search_options"),
    *("prompt_cache_retention", "prompt_cache_options"),
)
"""Hints of OpenAI's that Groq, Mistral and Together all lack."""
_OF_OPENAI: Final = ("audio", "modalities", "moderation")
"""Features of OpenAI's that they all lack."""
_REASONING: Final = ("reasoning_content", "reasoning")
_OF_OTHERS: Final = ("extra_content", "reasoning_details", "executed_tools", "provider_specific_fields")
_OF_ANSWERS: Final = (
    *("refusal", "annotations", "audio", "index", "parsed", "parsed_arguments"),
    *(*_OF_OTHERS, *CACHE_MARKERS),
)
"""Members that clients send back with the conversation, from an answer of any provider."""
_MEDIA: Final[frozenset[Need]] = frozenset(("audio", "files"))

_GPT: Final = Accepted(dropped_of_messages=(*_REASONING, *_OF_OTHERS, "index"))
_GPT_4: Final = replace(_GPT, dropped=("reasoning", "verbosity"), efforts=())
_REASONER: Final = replace(_GPT, renamed=_MAX_TOKENS, dropped=_SAMPLING, thinks=True)
_PRO: Final = replace(_REASONER, apis=("responses",))
_GPT_5_1: Final = replace(_REASONER, dropped=(), dropped_thinking=_SAMPLING)
# OpenAI, "Reasoning models": from 5.1 on sampling can be set while they do not think, which is their default.
_REASONERS: Final = (
    (r"o\d", replace(_REASONER, efforts=_THREE)),
    (r"gpt-5(?![.\d])(?!.*chat)", replace(_REASONER, efforts=("minimal", *_THREE))),
    (r"gpt-5\.1(?!\d|.*chat)", replace(_GPT_5_1, efforts=("none", *_THREE))),
    (r"gpt-5\.[2-5](?!.*chat)", replace(_GPT_5_1, efforts=("none", *_THREE, "xhigh"))),
    (r"gpt-([5-9]|(?!35)\d\d)(?!.*chat)", _GPT_5_1),
)

# Groq refuses every member that it does not know. It reports the usage of a stream without being asked.
_GROQ: Final = Accepted(
    dropped=(*_HINTS, "metadata", "prediction", "prompt_cache_key", "include", "truncation"),
    refused=(*_OF_OPENAI, "dimensions"),
    dropped_values={"service_tier": ("default", "scale", "priority", "fast", "ultrafast")},
    dropped_of_messages=_OF_ANSWERS,
    reasoning_member="reasoning",
    apis=("chat",),
    lacks=_MEDIA,
    variant="groq",
    hosted_tools=("mcp", "browser_search", "code_interpreter"),
)
_GROQ_PLAIN: Final = replace(
    _GROQ,
    dropped=(*_GROQ.dropped, "reasoning_format", "include_reasoning"),
    dropped_of_messages=(*_OF_ANSWERS, *_REASONING),
    reasoning_member="",
    efforts=(),
)
_GROQ_TEXT: Final = replace(_GROQ_PLAIN, lacks=_MEDIA | {"images", "structured_output"})
# Without "parsed", Qwen's thoughts arrive inside the text, between <think> tags.
_GROQ_QWEN: Final = replace(
    _GROQ, efforts=("none", "default"), when_translated={"reasoning_format": "parsed"}, thinks=True, output_max=16_384
)
_GROQ_GPT: Final = replace(
    _GROQ,
    efforts=_THREE,
    without_thinking={"include_reasoning": False},
    thinks=True,
    output_max=65_536,
    lacks=_MEDIA | {"images"},
)

# Mistral refuses every member that it does not know (422), and a temperature above 1.5.
_MISTRAL: Final = Accepted(
    _OLD_MAX_TOKENS | {"seed": "random_seed", "dimensions": "output_dimension"},
    (*_HINTS, "user"),
    refused=(*_OF_OPENAI, "logit_bias", "functions", "function_call"),
    dropped_values={"service_tier": ("default", "flex", "scale", "ultrafast")},
    dropped_of_messages=(*_OF_ANSWERS, *_REASONING, "function_call"),
    thinks=True,
    apis=("chat",),
    limited={"temperature": 1.5},
    variant="mistral",
)
_TOGETHER: Final = Accepted(
    _OLD_MAX_TOKENS,
    (
        *(*_HINTS, "user", "metadata", "prediction", "prompt_cache_key", "service_tier", "parallel_tool_calls"),
        "encoding_format",
    ),
    refused=(*_OF_OPENAI, "functions", "dimensions"),
    dropped_of_messages=_OF_ANSWERS,
    efforts=_THREE,
    apis=("chat",),
    lacks=frozenset(("files",)),
    variant="together",
)
# DeepSeek, "Create chat completion", "Thinking mode" and "Vision": JSON has no schema, and Flash reads pictures.
_DEEPSEEK: Final = Accepted(
    _OLD_MAX_TOKENS,
    efforts=(*_THREE, "xhigh", "max"),
    without_thinking={"thinking": {"type": "disabled"}},
    reasoning_member="reasoning_content",
    thinks=True,
    apis=("chat",),
    lacks=_MEDIA | {"structured_output"},
    variant="deepseek",
)
# xAI, "Reasoning": the penalties are errors there, and from 4.5 on, thinking cannot be switched off.
_GROK: Final = Accepted(dropped=_PENALTIES, thinks=True)
_GROKS: Final = (
    (r"grok-3-mini", replace(_GROK, efforts=("low", "high"))),
    (r"grok-4\.20-multi-agent", replace(_GROK, efforts=(*_THREE, "xhigh"))),
    (r"grok-(4(?!\.)|4\.1|4\.20|code|build)", replace(_GROK, efforts=())),
    (r"grok-4\.3", replace(_GROK, efforts=("none", *_THREE))),
    (r"grok-4\.[5-9]", replace(_GROK, efforts=(*_THREE, "xhigh"))),
    (r"grok-[4-9]", _GROK),
)

_FAMILIES: Final = (
    # Anthropic, "Migration guide": no sampling parameters from Opus 4.7 on, and one of them from 4.5 on.
    (
        r"claude-(fable|mythos|(opus|sonnet|haiku)-(4[-.][7-9]|[5-9]|\d\d)(?!\d))",
        Accepted(dropped=("temperature", "top_p", "top_k"), thinks=True),
    ),
    (r"claude-(opus|sonnet|haiku)-4[-.][156](?!\d)", Accepted(one_of=("temperature", "top_p"), thinks=True)),
    *_REASONERS,
    (r"gpt-oss", Accepted(efforts=_THREE, thinks=True)),
    *_GROKS,
    # These ignore the sampling, and refuse the penalties.
    (STRICT_GEMINI, Accepted(dropped=(*_SAMPLING, "top_k"), thinks=True)),
    (r"gemini-(2\.5|[3-9])", Accepted(thinks=True)),
)
"""What a model demands wherever it is served."""
_MAKER: Final = re.compile(r"(.*/)?([a-z-]+\.)*")
"""What providers put before a model's own name: `anthropic/`, `eu.anthropic.`, or an ARN."""
_OWN_RULES: Final = ("groq", "together", "mistral", "ollama", "llamacpp")
"""They run open models on engines of their own, so their rows say everything."""

_TABLE: Final[tuple[tuple[str, str, Accepted], ...]] = (
    # Some of OpenAI's models are offered by Responses alone. The others can continue their reasoning only there.
    (
        "openai|azure",
        r"o\d.*-(pro|deep-research)|gpt-5(\.[12])?-(pro|codex)",
        replace(_PRO, efforts=(*_THREE, "xhigh")),
    ),
    ("openai|azure", r"gpt-[\d.]+-(pro|codex)|codex-|computer-use", _PRO),
    *(("openai", models, replace(row, apis=_THINKING)) for models, row in _REASONERS),
    *(("azure", models, row) for models, row in _REASONERS),
    # An Azure deployment's name says too little about its limit.
    ("openai", r"gpt-(3\.5-turbo|4-turbo|4o-2024-05)", replace(_GPT_4, output_max=4096)),
    ("openai", r"(chat)?gpt-4o", replace(_GPT_4, output_max=16_384)),
    ("openai", r"gpt-4\.1", replace(_GPT_4, output_max=32_768)),
    ("openai|azure", r"(chat)?gpt-[34]", _GPT_4),
    ("openai|azure", r"gpt-\d", _GPT),
    ("groq", r"openai/gpt-oss", _GROQ_GPT),
    ("groq", r"qwen/qwen3-32b", replace(_GROQ_QWEN, output_max=40_960, lacks=_GROQ_TEXT.lacks)),
    ("groq", r"qwen/qwen3\.6", _GROQ_QWEN),
    ("groq", r"qwen/qwen3\.8", replace(_GROQ_QWEN, efforts=("none", "default", *_THREE))),
    ("groq", r"llama-3\.3-70b", replace(_GROQ_TEXT, output_max=32_768)),
    ("groq", r"llama-3\.1-8b", replace(_GROQ_TEXT, output_max=131_072)),
    ("groq", r"meta-llama/llama-4", replace(_GROQ_PLAIN, output_max=8192)),
    ("groq", r"meta-llama/llama-guard", replace(_GROQ_PLAIN, output_max=1024)),
    ("groq", r"meta-llama/llama-prompt-guard", replace(_GROQ_TEXT, output_max=512)),
    ("groq", r"moonshotai/kimi-k2-instruct", replace(_GROQ_PLAIN, output_max=16_384, lacks=_GROQ_GPT.lacks)),
    ("groq", r"(groq/)?compound", replace(_GROQ_TEXT, output_max=8192, lacks=_GROQ_TEXT.lacks | {"tools"})),
    ("groq", r"gemma2", replace(_GROQ_TEXT, output_max=8192)),
    ("groq", r"allam", replace(_GROQ_TEXT, output_max=4096)),
    ("groq", "", replace(_GROQ, efforts=("none", "default", *_THREE))),
    ("mistral", r"mistral-(small|medium)(?!-2[345])", replace(_MISTRAL, efforts=("none", "high"))),
    (
        "mistral",
        r"(open-|labs-)?(mistral|ministral|magistral|codestral|devstral|pixtral)",
        replace(_MISTRAL, efforts=()),
    ),
    ("mistral", "", _MISTRAL),
    ("deepseek", r"deepseek-(chat|reasoner|v4-pro)", replace(_DEEPSEEK, lacks=_DEEPSEEK.lacks | {"images"})),
    ("deepseek", "", _DEEPSEEK),
    ("together", r"openai/gpt-oss", replace(_TOGETHER, thinks=True)),
    (
        "together",
        r"deepseek-ai/DeepSeek-V4|zai-org/GLM-5\.2",
        replace(_TOGETHER, efforts=(*_THREE, "max"), without_thinking={"reasoning": {"enabled": False}}, thinks=True),
    ),
    ("together", "", replace(_TOGETHER, without_thinking={"reasoning": {"enabled": False}})),
    *(("xai", models, row) for models, row in _GROKS),
    ("xai", r"grok-[23]", Accepted(efforts=())),
    ("gemini", r"gemini-(2\.5|[3-9])", Accepted(thinks=True)),
    # Gemini, "batchEmbedContents"; Bedrock, Titan's and Cohere's embeddings; OpenAI, "Create embeddings".
    ("gemini", "", Accepted(batch_max=100)),
    ("bedrock", r"(.*\.)?titan-embed", Accepted(batch_max=1)),
    ("bedrock", r"(.*\.)?embed", Accepted(batch_max=96)),
    ("openai|azure", r"text-embedding-", Accepted(batch_max=2048)),
    # Its own Responses ignore `text.format`, and call a cut answer completed.
    ("llamacpp", "", Accepted(apis=("chat",))),
    # Ollama 0.24 ignores `max_completion_tokens`.
    ("ollama", "", Accepted(_OLD_MAX_TOKENS)),
    ("openrouter", "", Accepted(thinks=True)),
)
_ROWS: Final = tuple((re.compile(provider), re.compile(model), row) for provider, model, row in _TABLE)
_TRAITS: Final[tuple[tuple[str, str, Trait], ...]] = (
    # It checks the signatures of earlier thoughts, and writes to its prompt cache only on request.
    (".*", "claude", "claude"),
    # The limit on tokens does not cover reasoning.
    ("xai", "", "thinks_beyond_limit"),
    # It counts a picture 33 times as high as others do.
    (".*", "gpt-4o-mini", "costly_pictures"),
    # Its input includes the sound of its earlier answers, which a request names only by id.
    (".*", "audio", "hears_answers"),
    # Its usage lacks the searches that it charges for.
    (".*", "-search-", "uncounted_searches"),
    # While it reasons, it takes tools only in Responses.
    ("openai|azure", "gpt-6", "no_chat_tools"),
)
"""The provider, a part of the model's name in lower case, and the trait. Every row that matches counts."""


@lru_cache(4096)
def traits_of(model: str, provider: str = "") -> frozenset[Trait]:
    """The traits of a model at the provider of this known name."""
    return frozenset(trait for at, part, trait in _TRAITS if part in model.lower() and re.fullmatch(at, provider))


def is_claude(model: str) -> bool:
    return "claude" in traits_of(model)


def accepted_by(provider: str, model: str) -> Accepted | None:
    """The rules of a model at the provider of this known name. None if there are none."""
    row = next((row for providers, models, row in _ROWS if providers.fullmatch(provider) and models.match(model)), None)
    if provider in _OWN_RULES or (row is not None and (row.dropped or row.efforts is not None)):
        return row
    name = _MAKER.sub("", model.lower(), count=1)
    family = next((family for models, family in _FAMILIES if re.match(models, name)), None)
    if family is None:
        return row
    # Which members of messages are refused depends on the provider: OpenRouter needs its `reasoning_details` back.
    return replace(
        row or Accepted(),
        renamed=family.renamed,
        dropped=family.dropped,
        dropped_thinking=family.dropped_thinking,
        one_of=family.one_of,
        efforts=family.efforts,
        thinks=family.thinks,
    )
