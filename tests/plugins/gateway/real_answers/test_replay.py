"""The replay passes an invented conversation, and notices what is lost on its way through the gateway."""

import json
import re
from dataclasses import replace

import httpx
import pytest

from tests.plugins.gateway.real_answers import cassettes
from tests.plugins.gateway.real_answers.kit import QUESTION, commit_cassettes, exchange
from tests.plugins.gateway.real_answers.replay import judge_replay
from tests.plugins.gateway.real_answers.stage import Stage
from tests.plugins.gateway.real_answers.verdicts import Verdicts

CALL = {"id": "call_invented", "type": "function", "function": {"name": "look", "arguments": "{}"}}
MESSAGE = {"role": "assistant", "content": "Let me look.", "tool_calls": [CALL]}
CALLING = {
    "choices": [{"index": 0, "message": MESSAGE, "finish_reason": "tool_calls"}],
    "usage": {"prompt_tokens": 7531, "completion_tokens": 2},
}
RESULT = {"role": "tool", "tool_call_id": CALL["id"], "content": "Nothing."}
TURNS = [
    exchange(request=QUESTION | {"temperature": 0}, answer=CALLING),
    exchange(request=QUESTION | {"messages": [*QUESTION["messages"], MESSAGE, RESULT]}),
]


@pytest.fixture
def replay(tmp_path):
    def run():
        commit = commit_cassettes(tmp_path / "repository", {"invented/tool": TURNS})
        verdicts = Verdicts()
        judge_replay(cassettes.read(tmp_path / "repository", commit), verdicts, tmp_path)
        return verdicts

    return run


def test_nothing_is_lost_in_a_conversation_with_a_tool(replay):
    verdicts = replay()
    assert verdicts.judged == {"replayed requests": 2, "replayed answers": 6, "next turns": 3}
    assert verdicts.failed.total() == 0, verdicts.report(3)


def test_a_lost_member_a_changed_id_and_a_changed_count_are_noticed(replay, monkeypatch):
    ask = Stage.ask

    def ask_faulty_gateway(*arguments, **options):
        asked = ask(*arguments, **options)
        sent = json.loads(json.dumps(asked.sent).replace(CALL["id"], "call_other"))
        sent.pop("temperature", None)
        content = re.sub(rb": ?7531", b":7530", asked.reply.content)
        reply = httpx.Response(asked.reply.status_code, content=content)
        return replace(asked, sent=sent, reply=reply)

    monkeypatch.setattr(Stage, "ask", ask_faulty_gateway)
    report = replay().report(0)
    assert "1 WRONG, replayed requests, openai: it changes at ['.temperature']" in report
    assert "3 WRONG, replayed answers, openai: other token counts" in report
    assert "3 WRONG, next turns, openai: it loses ['.choices.message.tool_calls.id']" in report
