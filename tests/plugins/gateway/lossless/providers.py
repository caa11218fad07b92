"""Simulated providers: a random answer in each wire format, with the liberties that real servers take."""

import json
import struct
import zlib
from base64 import b64encode
from dataclasses import dataclass, field
from itertools import pairwise

WORDS = ("tea ", "长城", "😀", "🎉 ", '"', "\\", "\n", "é ", "data: ", "}")
FAILURE = {"message": "the disk is on fire", "type": "server_error"}
HEAD = {"id": "c", "object": "chat.completion.chunk", "created": 1, "model": "m"}
OPENING = "Well: "


@dataclass
class Answer:
    text: str = ""
    thought: str = ""
    calls: list = field(default_factory=list)
    """The name and the arguments of each, sorted."""
    sources: list = field(default_factory=list)
    is_blocked: bool = False
    own: dict = field(default_factory=dict)
    """What only Chat Completions can carry."""


def sse(document, name=""):
    return (f"event: {name}\n" * bool(name) + f"data: {json.dumps(document, separators=(',', ':'))}\n\n").encode()


def typed(kind, **members):
    return sse({"type": kind, **members}, kind)


def amazon(name, document, kind="event"):
    pairs = ((b":message-type", kind.encode()), (f":{kind}-type".encode(), name.encode()))
    head = b"".join(bytes([len(key)]) + key + struct.pack(">BH", 7, len(value)) + value for key, value in pairs)
    rest = head + json.dumps(document).encode()
    message = struct.pack(">II", len(rest) + 16, len(head))
    message += zlib.crc32(message).to_bytes(4) + rest
    return message + zlib.crc32(message).to_bytes(4)


def cut(lot, whole, count):
    places = sorted({0, len(whole), *(lot.randint(0, len(whole)) for _ in range(count))})
    return [whole[start:end] for start, end in pairwise(places)]


class Provider:
    """A stream is `opening`, the `strands` in any order, and `ending`. Each strand is a list of events."""

    splits_characters = True

    def __init__(self, lot):
        self.lot = lot
        self.rest = self.words()
        calls = [(f"tool_{lot.randrange(3)}", json.dumps({"q": self.words()}, ensure_ascii=False)) for _ in range(3)]
        self.answer = Answer(OPENING + self.rest, self.words() * self.maybe(), sorted(calls[: lot.randrange(4)]))
        self.answer.is_blocked = self.maybe(0.2)

    def maybe(self, chance=0.5):
        return self.lot.random() < chance

    def words(self):
        return "".join(self.lot.choices(WORDS, k=self.lot.randint(1, 8))) + "! "

    def pieces(self, text):
        if self.splits_characters:
            text = "".join(chr(unit) for (unit,) in struct.iter_unpack(">H", text.encode("utf-16-be")))
        return cut(self.lot, text, self.lot.randrange(12))

    def stream(self):
        """All that follows the opening."""
        strands, events, is_mixed = list(self.strands()), [], self.maybe()
        self.lot.shuffle(strands)
        while strands := list(filter(None, strands)):
            events.append((self.lot.choice(strands) if is_mixed else strands[0]).pop(0))
        return b"".join(events) + self.ending()

    def broken_stream(self):
        """The text, and then an error."""
        return b"".join(self.texts()) + self.lot.choice(self.errors())

    def opening(self):
        return self.text(OPENING)

    def texts(self):
        return [self.text(piece) for piece in self.pieces(self.rest)]


class Completions(Provider):
    def choice(self, **members):
        return sse(HEAD | {"choices": [{"index": 0, "finish_reason": None, **members}]})

    def text(self, text, reason=None):
        return self.choice(text=text, finish_reason=reason)

    def strands(self):
        self.answer.thought, self.answer.calls = "", []
        return [self.texts()]

    def ending(self):
        return self.text("", "stop") + self.text(None, "content_filter") * self.answer.is_blocked + b"data: [DONE]\n\n"

    def errors(self):
        bare, inner = json.dumps({"error": FAILURE}).encode(), json.dumps(FAILURE).encode()
        errors = [sse({"error": FAILURE}), sse(FAILURE, "error"), sse(FAILURE | {"object": "error"})]
        errors += [bare + b"\n\n", b"error: %b\n\n" % inner, b"data: {oops\n\n", self.text("\ud83d", "stop")]
        return [b"", *(each + b"data: [DONE]\n\n" for each in errors)]

    def broken_stream(self):
        return self.text(self.rest, "error") if self.maybe(0.2) else super().broken_stream()


class Chat(Completions):
    def text(self, text, reason=None):
        return self.choice(delta={"content": text}, finish_reason=reason)

    def opening(self):
        return self.choice(delta={"role": "assistant", "content": OPENING}, logprobs=None)

    def strands(self):
        answer = self.answer
        yield self.texts()
        yield self.thoughts()
        if self.maybe(0.3):
            index = self.lot.choice([{}, {"index": 0}])
            has_id = self.maybe()
            yield [
                self.call(index | {"id": f"call_{at}" * has_id}, name=name, arguments=arguments)
                for at, (name, arguments) in enumerate(answer.calls)
            ]
        else:
            shares_id = self.maybe(0.2)
            yield from (self.call_in_pieces(at, *call, shares_id) for at, call in enumerate(answer.calls, self.maybe()))
        yield [self.text("", self.lot.choice(["stop", "tool_calls"])) for _ in range(self.lot.randrange(3))]
        if answer.is_blocked:
            answer.own["content_filter_results"] = results = {"hate": {"filtered": True}}
            verdict = {"index": 0, "finish_reason": "content_filter", "content_filter_results": results}
            yield [sse({"id": "", "object": "", "created": 0, "model": "", "choices": [verdict]})]
        if self.maybe():
            answer.own["logprobs"] = [{"token": token, "logprob": -0.5} for token in "abb"]
            yield [self.choice(delta={}, logprobs={"content": [each]}) for each in answer.own["logprobs"]]
        if self.maybe():
            answer.own["citations"] = ["https://example.org/1", "https://example.org/2"]
            yield [sse(HEAD | {"choices": [], "citations": answer.own["citations"][:count]}) for count in (1, 2)]
        if self.maybe():
            answer.sources = ["https://example.org/3"]
            yield [self.choice(delta={"annotations": self.annotations()})]

    def annotations(self):
        return [{"type": "url_citation", "url_citation": {"url": url}} for url in self.answer.sources]

    def thoughts(self):
        pieces = self.pieces(self.answer.thought)
        if not pieces or self.maybe():
            return [self.choice(delta={"reasoning_content": piece}) for piece in pieces]
        block = {"type": "reasoning.text", "id": "r", "format": "v1", "index": 0}
        sealed = [block | {"type": "reasoning.encrypted", "data": data} for data in ("AA", "BB")]
        self.answer.own["reasoning_details"] = [block | {"text": self.answer.thought, "signature": "S"}, *sealed]
        deltas = [{"reasoning": piece, "reasoning_details": [block | {"text": piece}]} for piece in pieces]
        deltas += [{"reasoning_details": [each]} for each in (block | {"signature": "S"}, *sealed)]
        return [self.choice(delta=delta) for delta in deltas]

    def call(self, head, **function):
        reason = "tool_calls" if self.maybe(0.1) else None
        return self.choice(delta={"tool_calls": [head | {"function": function}]}, finish_reason=reason)

    def call_in_pieces(self, index, name, arguments, shares_id):
        pieces, repeats = ["", *self.pieces(arguments)], self.maybe(0.3)
        named_at = self.lot.randrange(len(pieces)) if self.maybe() and not shares_id else 0
        call_id = {"id": "call" if shares_id else f"call_{index}"}
        return [
            self.call(
                {"index": index} | (call_id if repeats or not at else {}),
                arguments=piece,
                **({"name": name} if at == named_at or (repeats and at > named_at) else {}),
            )
            for at, piece in enumerate(pieces)
        ]

    def ending(self):
        return self.text(None, "stop") + b"data: [DONE]\n\n" * self.maybe()

    def whole(self):
        """The answer of `stream` in one piece."""
        answer, own = self.answer, self.answer.own.get
        calls = [{"function": {"name": name, "arguments": arguments}} for name, arguments in answer.calls]
        message = {"role": "assistant", "content": answer.text, "reasoning": answer.thought, "tool_calls": calls}
        message |= {"reasoning_details": own("reasoning_details"), "annotations": self.annotations()}
        choice = {"index": 0, "message": message, "finish_reason": "content_filter" if answer.is_blocked else "stop"}
        choice |= {"logprobs": {"content": own("logprobs")}, "content_filter_results": own("content_filter_results")}
        return HEAD | {"object": "chat.completion", "choices": [choice], "citations": own("citations")}


class Messages(Provider):
    event = staticmethod(typed)

    def delta(self, index, kind, **members):
        return self.event("content_block_delta", index=index, delta={"type": f"{kind}_delta", **members})

    def block(self, index, begun, deltas):
        start = self.event("content_block_start", index=index, content_block=begun)
        return [start, *deltas, self.event("content_block_stop", index=index)]

    def text(self, text):
        return self.delta(0, "text", text=text)

    def opening(self):
        start = self.event("message_start", message={"id": "m", "usage": {"input_tokens": 1}})
        return start + self.block(0, {"type": "text", "text": ""}, [])[0] + self.text(OPENING)

    def strands(self):
        yield self.block(0, {}, self.texts())[1:]
        first, rest = (self.answer.thought, "") if self.maybe() else ("", self.answer.thought)
        deltas = [self.delta(1, "thinking", thinking=piece) for piece in self.pieces(rest)]
        yield self.block(1, {"type": "thinking", "thinking": first}, deltas)
        for at, (name, arguments) in enumerate(self.answer.calls, 2):
            first, rest = (arguments, "") if self.maybe() else ("{}", arguments)
            deltas = [self.delta(at, "input_json", partial_json=piece) for piece in self.pieces(rest)]
            yield self.block(at, {"type": "tool_use", "id": f"t{at}", "name": name, "input": json.loads(first)}, deltas)

    def ending(self):
        delta = {"stop_reason": "refusal" if self.answer.is_blocked else "end_turn"}
        return self.event("message_delta", delta=delta, usage={"output_tokens": 1}) + self.event("message_stop")

    def errors(self):
        return [b"", self.event("error", error=FAILURE) + self.ending()]


class InvokedMessages(Messages):
    splits_characters = False

    def event(self, kind, **members):
        return amazon("chunk", {"bytes": b64encode(json.dumps({"type": kind, **members}).encode()).decode()})


class Responses(Provider):
    def delta(self, index, kind, text):
        return typed(f"response.{kind}.delta", output_index=index, item_id=f"i{index}", delta=text)

    def text(self, text):
        return self.delta(0, "output_text", text)

    def opening(self):
        self.id = f"resp_{self.lot.getrandbits(64)}"
        return typed("response.created", response={"id": self.id}) + self.text(OPENING)

    def strands(self):
        answer = self.answer
        self.items = [{"id": "i0", "type": "message", "content": [{"type": "output_text", "text": answer.text}]}]
        yield [*self.texts(), typed("response.output_item.done", output_index=0, item=self.items[0])]
        if self.maybe(0.2):
            answer.text += "More. "
            self.items.append({"id": "i1", "type": "message", "content": [{"type": "output_text", "text": "More. "}]})
        summary = [{"type": "summary_text", "text": answer.thought}]
        strands = [self.item({"type": "reasoning"}, {"summary": summary}, "reasoning_summary_text", answer.thought)]
        for at, (name, arguments) in enumerate(answer.calls):
            head = {"type": "function_call", "call_id": f"call_{at}", "name": name, "arguments": ""}
            strands.append(self.item(head, {"arguments": arguments}, "function_call_arguments", arguments))
        # The other items are only in the last event.
        yield from strands[: self.lot.randrange(8)]

    def item(self, head, content, kind, text):
        at = len(self.items)
        self.items.append(head | content | {"id": f"i{at}"})
        added = typed("response.output_item.added", output_index=at, item=head | {"id": f"i{at}"})
        done = typed("response.output_item.done", output_index=at, item=self.items[at])
        deltas = [self.delta(at, kind, piece) for piece in self.pieces(text)]
        return self.lot.choice([[added, *deltas, done], [added, self.delta(at, kind, ""), done], [added], [done]])

    def ending(self):
        response = {"id": self.id, "status": "completed", "output": self.items}
        if self.answer.is_blocked:
            response |= {"status": "incomplete", "incomplete_details": {"reason": "content_filter"}}
        return typed(f"response.{response['status']}", response=response)

    def errors(self):
        return [b"", typed("error", error=FAILURE), typed("response.failed", response={"error": FAILURE})]


class Gemini(Provider):
    def parts(self, *parts, **more):
        return sse({"candidates": [{"content": {"parts": parts}, **more}]}).replace(b"\n", b"\r\n")

    def text(self, text):
        return self.parts({"text": text})

    def strands(self):
        yield self.texts()
        yield [self.parts({"text": piece, "thought": True}) for piece in self.pieces(self.answer.thought)]
        yield [self.parts({"functionCall": {"name": name, "args": json.loads(a)}}) for name, a in self.answer.calls]
        yield [self.parts(finishReason="STOP")]
        yield [self.parts(finishReason="SAFETY")] * self.answer.is_blocked

    def ending(self):
        return b""

    def errors(self):
        return [b"", json.dumps({"error": FAILURE}, indent=1).encode(), self.parts({"inlineData": {"data": "AA"}})]

    def broken_stream(self):
        return self.parts({"text": self.rest}, finishReason="OTHER") if self.maybe(0.2) else super().broken_stream()


class Converse(Provider):
    def delta(self, index, **delta):
        return amazon("contentBlockDelta", {"contentBlockIndex": index, "delta": delta})

    def text(self, text):
        return self.delta(0, text=text)

    def opening(self):
        return amazon("messageStart", {"role": "assistant"}) + self.text(OPENING)

    def strands(self):
        yield self.texts()
        yield [self.delta(1, reasoningContent={"text": piece}) for piece in self.pieces(self.answer.thought)]
        for at, (name, arguments) in enumerate(self.answer.calls, 2):
            block, start = {"contentBlockIndex": at}, {"start": {"toolUse": {"toolUseId": f"t{at}", "name": name}}}
            deltas = [self.delta(at, toolUse={"input": piece}) for piece in self.pieces(arguments)]
            yield [amazon("contentBlockStart", block | start), *deltas, amazon("contentBlockStop", block)]
        yield [amazon("messageStop", {"stopReason": "content_filtered" if self.answer.is_blocked else "end_turn"})]

    def ending(self):
        return amazon("metadata", {"usage": {"inputTokens": 1, "outputTokens": 1}})

    def errors(self):
        orphan = self.delta(9, toolUse={"input": "{}"}) + amazon("messageStop", {"stopReason": "tool_use"})
        return [b"", amazon("internalServerException", FAILURE, "exception"), self.text("x")[:-4] + b"0000", orphan]
