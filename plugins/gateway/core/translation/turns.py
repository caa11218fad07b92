"""Brings turns into the order that providers demand."""

from bisect import insort
from collections import Counter
from typing import cast

from plugins.gateway.core.families import claude, gemini, nova
from plugins.gateway.core.translation.conversation import Call, Part, Result, Text, Thought, Turn
from plugins.gateway.core.translation.unwritten import ORDER, lost_parts
from plugins.gateway.core.usage import nested


def paired(turns: list[Turn], left_out: list[str] | None = None) -> list[Turn]:
    """The turns with one result for each call, directly after it and in the order of the calls."""
    made: list[Turn] = []
    places: dict[str, tuple[int, Turn]] = {}
    answered: set[str] = set()
    left_out = [] if left_out is None else left_out
    # A result for these calls is already in its place.
    latest: Turn | None = None
    for turn in turns:
        parts: list[Part] = []
        for part in turn.parts:
            if not isinstance(part, Result) or part.call_id not in places:
                parts.append(part)
            elif part.call_id in answered:
                # Codex's scripts report several times.
                left_out.append(ORDER)
                parts += [Text(f"[Further result of tool call {part.call_id}]"), *part.parts]
            else:
                answered.add(part.call_id)
                if parts or places[part.call_id][1] is not latest:
                    left_out.append(ORDER)
                insort(places[part.call_id][1].parts, part, key=lambda each: places[cast(Result, each).call_id][0])
        made.append(Turn(turn.role, parts, turn.name))
        if not parts:
            continue
        latest = None
        if calls := [part.id for part in parts if isinstance(part, Call)]:
            latest = Turn("user", [])
            made.append(latest)
            places |= {call_id: (number, latest) for number, call_id in enumerate(calls)}
            answered -= set(calls)
    return made


def split_system(
    turns: list[Turn], maker: str, model: str = "", left_out: list[str] | None = None
) -> tuple[list[Text], list[Turn]]:
    """The system prompt, and the rest with turns of one role joined.

    Blank texts are errors there, and thoughts mean something only to models of their maker, who has signed them.
    """
    left_out = [] if left_out is None else left_out
    system: list[Text] = []
    kept: list[Turn] = []
    changes = (at for at, turn in enumerate(turns) if turn.role == "system")
    changed_at = max(changes, default=0) if claude.BINDS_THOUGHTS.search(model) else 0
    unpaired = _unpaired_own_calls(turns[changed_at:])
    for at, turn in enumerate(turns):
        if not turn.parts:
            continue
        signer = maker if at >= changed_at else ""
        parts = [part for part in turn.parts if _is_kept(part, signer, model)]
        if unpaired:
            parts = [part for part in parts if _own_call_id(part) not in unpaired]
        if len(parts) < len(turn.parts):
            left_out += lost_parts(turn.parts, parts)
        if turn.role == "system":
            texts = [part for part in parts if isinstance(part, Text)]
            system += texts
            left_out += [ORDER] if texts and kept else []
            left_out += ["messages.content"] if len(texts) < len(parts) else []
        elif parts and kept and kept[-1].role == turn.role:
            kept[-1].parts += parts
        elif parts:
            kept.append(Turn(turn.role, parts))
    if (system and not kept) or (kept and kept[0].role == "assistant" and maker == "amazon"):
        kept.insert(0, Turn("user", [Text("Begin.")]))
        left_out.append(ORDER)
    if kept and kept[-1].role == "assistant" and _refuses_prefill(model):
        kept.append(Turn("user", [Text("Continue.")]))
        left_out.append(ORDER)
    return system, kept


def _refuses_prefill(model: str) -> bool:
    return bool(claude.WITHOUT_PREFILL.search(model) or gemini.WITHOUT_PREFILL.search(model))


def _is_of_another_family(part: Thought, model: str) -> bool:
    """Whether an own part is foreign to this model, although its provider serves both."""
    if part.own is None:
        return False
    if part.maker == "amazon":
        return nova.NAME not in model
    return part.maker == "google" and model.startswith(gemini.WITHOUT_OWN_PARTS)


def _unpaired_own_calls(turns: list[Turn]) -> set[str]:
    """The ids of a provider's own calls that lack their call or their result, as in a shortened conversation.

    Claude refuses these. But a search that it began beside a client's tool runs once that tool has answered.
    """
    if not any(type(part) is Thought and part.own for turn in turns for part in turn.parts):
        return set()
    counts: Counter[str] = Counter()
    waiting: set[str] = set()
    for turn in turns:
        if turn.role != "system" and not all(isinstance(part, Result) for part in turn.parts):
            waiting.clear()
        has_calls = any(isinstance(part, Call) for part in turn.parts)
        for part in turn.parts:
            if isinstance(part, Thought) and (call_id := _own_call_id(part)):
                counts[call_id] += 1
                if has_calls and nested(part.own, "type") == "server_tool_use":
                    waiting.add(call_id)
    return {call_id for call_id, count in counts.items() if count == 1} - waiting


def _own_call_id(part: Part) -> str:
    """The id that joins a call of Claude's or Bedrock's own tool with its result, or "" for any other part."""
    if not isinstance(part, Thought) or part.own is None:
        return ""
    block = part.own.get("toolUse") or part.own.get("toolResult") or part.own
    return str(block.get("id") or block.get("tool_use_id") or block.get("toolUseId") or "")


def _is_kept(part: Part, maker: str, model: str) -> bool:
    if isinstance(part, Thought):
        return bool(part.signature) and part.maker == maker and not _is_of_another_family(part, model)
    return not isinstance(part, Text) or bool(part.text.strip())
