"""Strict clients. Each reads a whole answer or a stream's events, and takes nothing after the end of its part."""

import json

from tests.plugins.gateway.lossless.providers import Answer


def completions(documents):
    choices = [document["choices"][0] for document in documents]
    text = "".join(choice["text"] or "" for choice in choices)
    return Answer(text, is_blocked=choices[-1]["finish_reason"] == "content_filter")


def chat(documents):
    answer, reason = Answer(), None
    for document in documents:
        assert reason is None, "openai-java refuses a chunk after the finish reason"
        [choice] = document["choices"]
        is_chunk, reason = "delta" in choice, choice["finish_reason"]
        said = choice["delta" if is_chunk else "message"]
        answer.text += said.get("content") or ""
        answer.thought += said.get("reasoning_content") or said.get("reasoning") or ""
        answer.sources += [each["url_citation"]["url"] for each in said.get("annotations", ())]
        # openai-go announces only the first call of a chunk.
        for call in said.get("tool_calls", [])[: 1 if is_chunk else None]:
            if call.get("id"):
                answer.calls.append([call["function"]["name"], ""])
            answer.calls[call["index"] if is_chunk else -1][1] += call["function"]["arguments"]
        for detail in said.get("reasoning_details") or ():
            details = answer.own.setdefault("reasoning_details", [])
            if is_chunk and details and detail["type"] == details[-1]["type"] == "reasoning.text":
                details[-1] |= detail | {"text": details[-1]["text"] + detail.get("text", "")}
            else:
                details.append(detail)
        for token in (choice.get("logprobs") or {}).get("content") or ():
            answer.own.setdefault("logprobs", []).append(token)
        both = document | choice
        answer.own |= {name: both[name] for name in ("citations", "content_filter_results") if both.get(name)}
    answer.is_blocked = reason == "content_filter"
    return answer


def messages(documents):
    answer, blocks = Answer(), {}

    def read(part):
        answer.text += part.get("text", "")
        answer.thought += part.get("thinking", "")
        answer.sources += [each["url"] for each in part.get("citations", [part.get("citation")]) if each]
        answer.is_blocked |= part.get("stop_reason") == "refusal"

    def finish(block):
        if block["type"] == "tool_use":
            answer.calls.append([block["name"], block.get("json") or json.dumps(block["input"])])

    for event in documents:
        read(event.get("delta") or event.get("content_block") or event)
        for block in event.get("content", ()):
            read(block)
            finish(block)
        if event["type"] == "content_block_start":
            blocks[event["index"]] = event["content_block"] | {"json": ""}
        elif event["type"] == "content_block_delta":
            blocks[event["index"]]["json"] += event["delta"].get("partial_json", "")
        elif event["type"] == "content_block_stop":
            finish(blocks.pop(event["index"]))
    return answer


def responses(documents):
    shown = "".join(each["delta"] for each in documents if each.get("type") == "response.output_text.delta")
    response = documents[-1].get("response", documents[-1])
    if not response.get("output"):
        return Answer(shown)
    answer = Answer(is_blocked=response.get("incomplete_details") == {"reason": "content_filter"})
    # Codex runs a call as soon as its item is done.
    done = {each["output_index"]: each["item"] for each in documents if each.get("type") == "response.output_item.done"}
    for at, item in enumerate(response["output"]):
        for part in item.get("content", ()):
            answer.text += part["text"]
            answer.sources += [each["url"] for each in part.get("annotations", ())]
        answer.thought += "".join(part["text"] for part in item.get("summary", ()))
        if item["type"] == "function_call":
            assert done.get(at, item)["arguments"] == item["arguments"]
            answer.calls.append([item["name"], item["arguments"]])
    assert answer.text.startswith(shown)
    return answer
