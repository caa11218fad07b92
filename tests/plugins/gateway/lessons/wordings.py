"""Models with random quirks, which each provider's stand-in refuses in that provider's own words.

It shares no pattern and no table with the gateway.
"""

from dataclasses import dataclass

from tests.plugins.gateway.lessons.kit import anthropic_error, gemini_error, openai_error

SAMPLING = ("temperature", "top_p", "top_k", "presence_penalty", "frequency_penalty", "verbosity")
EFFORTS = ("none", "minimal", "low", "medium", "high", "xhigh", "max")
MODES = ("disabled", "between_tools", "enabled", "adaptive")


@dataclass
class Quirks:
    refused: set
    only_while_thinking: bool
    efforts: list
    modes: list
    takes_tools_beside_effort: bool
    variant: int
    """Chooses among a provider's wordings."""

    @classmethod
    def drawn(cls, random):
        return cls(
            refused={name for name in SAMPLING if random.random() < 0.4},
            only_while_thinking=random.random() < 0.3,
            efforts=[each for each in EFFORTS if random.random() < 0.5] if random.random() < 0.8 else [],
            modes=[each for each in MODES if random.random() < 0.6],
            takes_tools_beside_effort=random.random() < 0.5,
            variant=random.randrange(2),
        )


def camel(name):
    first, *others = name.split("_")
    return first + "".join(each.title() for each in others)


def hints_of(body):
    """The hints of a request in any provider's API, under the names of Chat Completions."""
    config = body.get("generationConfig") or body.get("inferenceConfig") or {}
    own = body.get("additionalModelRequestFields", {})
    found = {name: body.get(name, own.get(name, config.get(camel(name)))) for name in SAMPLING}
    found["verbosity"] = found["verbosity"] or body.get("text", {}).get("verbosity")
    table = body.get("reasoning") or body.get("output_config") or body.get("outputConfig") or {}
    level = config.get("thinkingConfig", {}).get("thinkingLevel")
    found["effort"] = body.get("reasoning_effort") or own.get("reasoning_effort") or table.get("effort") or level
    found["mode"] = (body.get("thinking") or own.get("thinking") or {}).get("type")
    return {name: value for name, value in found.items() if value is not None}


def refusal(asked, quirks):
    """The error for the first hint that the model refuses, or None."""
    hints = hints_of(asked.body)
    words = WORDS[asked.name](asked, quirks)
    effort, mode = hints.get("effort"), hints.get("mode")
    thinks = effort not in (None, "none") or mode in ("enabled", "adaptive")
    for name in sorted(quirks.refused & hints.keys()):
        if thinks or not quirks.only_while_thinking:
            return words.sampling(name)
    if mode and mode not in quirks.modes and asked.name in ("anthropic", "bedrock"):
        return words.mode(mode)
    if effort and not quirks.efforts:
        return words.no_effort()
    if effort and effort not in quirks.efforts:
        return words.effort(effort)
    is_chat_of_openai = (asked.name, asked.path) == ("openai", "chat/completions")
    if is_chat_of_openai and thinks and asked.body.get("tools") and not quirks.takes_tools_beside_effort:
        message = (
            f"Function tools with reasoning_effort are not supported for {asked.body['model']} in "
            "/v1/chat/completions. Please use /v1/responses instead."
        )
        return openai_error(message, "reasoning_effort")
    return None


class Words:
    def __init__(self, asked, quirks):
        self.model = asked.body.get("model")
        self.is_responses = asked.path == "responses"
        self.quirks = quirks

    def one_of(self, *wordings):
        return wordings[self.quirks.variant]

    def listed(self, form, separator=", "):
        return separator.join(form.format(each) for each in self.quirks.efforts)


class OpenAi(Words):
    def sampling(self, name):
        name = "text.verbosity" if name == "verbosity" and self.is_responses else name
        return self.one_of(
            openai_error(f"Unsupported parameter: '{name}' is not supported with this model.", name),
            openai_error(f"Unsupported value: '{name}' does not support 0.3 with this model.", name),
        )

    def no_effort(self):
        if self.is_responses:
            message = "Unsupported parameter: 'reasoning.effort' is not supported with this model."
            return openai_error(message, "reasoning.effort", "unsupported_parameter")
        return openai_error("Unrecognized request argument supplied: reasoning_effort")

    def effort(self, effort):
        message = f"Unsupported value: '{effort}' is not supported with the '{self.model}' model."
        param = "reasoning.effort" if self.is_responses else "reasoning_effort"
        return openai_error(f"{message} Supported values are: {self.listed("'{}'")}.", param, "unsupported_value")


class Anthropic(Words):
    def error(self, message):
        return anthropic_error(message)

    def sampling(self, name):
        if self.quirks.only_while_thinking:
            return self.error(f"`{name}` must be unset when thinking is enabled.")
        return self.error(f"`{name}` is deprecated for this model.")

    def no_effort(self):
        return self.error("This model does not support the effort parameter.")

    def effort(self, effort):
        return self.error(
            f"This model does not support effort level '{effort}'. Supported levels: {self.listed('{}')}."
        )

    def mode(self, mode):
        advice = 'Use "thinking.type.adaptive" and "output_config.effort" to control thinking behavior.'
        tags = ", ".join(f"'{each}'" for each in self.quirks.modes)
        return self.one_of(
            self.error(f'"thinking.type.{mode}" is not supported for this model. {advice}'),
            self.error(
                f"thinking: Input tag '{mode}' found using 'type' does not match any of the expected tags: {tags}"
            ),
        )


class Bedrock(Anthropic):
    def error(self, message):
        return 400, {"message": f"The model returned the following errors: {message}"}

    def no_effort(self):
        return self.error("Malformed input request: #: extraneous key [effort] is not permitted, please reformat.")


class Gemini(Words):
    def sampling(self, name):
        if name.endswith("penalty"):
            return gemini_error("Penalty is not enabled for this model")
        return gemini_error(f"Unable to submit request because it has a {camel(name)} value of 0.3.")

    def no_effort(self):
        return self.one_of(
            gemini_error("Thinking level is not supported for this model."),
            gemini_error("Thinking is not enabled for this model"),
        )

    def effort(self, effort):
        advice = "Please retry with other thinking level."
        return gemini_error(f"Thinking level {effort.upper()} is not supported for this model. {advice}")


class Mistral(Words):
    def error(self, message):
        return 400, {"object": "error", "message": message, "type": "invalid_request_invalid_args", "code": "3051"}

    def sampling(self, name):
        detail = {"type": "extra_forbidden", "loc": ["body", name], "msg": "Extra inputs are not permitted"}
        return 422, {"object": "error", "message": {"detail": [detail]}, "type": "invalid_request_error"}

    def no_effort(self):
        return self.error("reasoning_effort is not enabled for this model")

    def effort(self, effort):
        values = self.listed("<ReasoningEffort.{0}: '{0}'>")
        return self.one_of(
            self.error(f"reasoning_effort {effort} is not supported for this model, supported values: [{values}]"),
            self.error(f"reasoning_effort='{effort}' is not supported for this model. Must be one of ({values})"),
        )


class Xai(Words):
    def error(self, message):
        return 400, {"code": "invalid-argument", "error": message}

    def sampling(self, name):
        return self.one_of(
            self.error(f"Model {self.model} does not support parameter {camel(name)}."),
            self.error(f"Argument not supported on this model: {camel(name)}"),
        )

    def no_effort(self):
        return self.sampling("reasoning_effort")

    def effort(self, effort):
        return self.error(f"This model does not support `reasoning_effort` value `{effort}`.")


class Groq(Words):
    def sampling(self, name):
        return self.one_of(
            openai_error(f"`{name}` is not supported with this model"),
            openai_error(f"property '{name}' is unsupported"),
        )

    def no_effort(self):
        return self.sampling("reasoning_effort")

    def effort(self, effort):
        return openai_error(f"`reasoning_effort` must be one of {self.listed('`{}`', ' or ')}")


WORDS = {
    "openai": OpenAi,
    "anthropic": Anthropic,
    "bedrock": Bedrock,
    "gemini": Gemini,
    "mistral": Mistral,
    "xai": Xai,
    "groq": Groq,
}
