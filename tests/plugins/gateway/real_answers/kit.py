"""Invented exchanges with providers, as cassettes in a git repository or as a folder's file."""

import json
import lzma

import yaml

from tests.checkouts import commit
from tests.plugins.gateway.real_answers.sources import FILE

OPENAI = "https://api.openai.com/v1/chat/completions"
QUESTION = {"model": "gpt-4o", "messages": [{"role": "user", "content": "hello"}]}
CHOICE = {"index": 0, "message": {"role": "assistant", "content": "Good day."}, "finish_reason": "stop"}
ANSWER = {"choices": [CHOICE], "usage": {"prompt_tokens": 3, "completion_tokens": 2}}


def exchange(uri=OPENAI, request=QUESTION, answer=ANSWER, status=200, method="POST"):
    """One turn of a cassette. A text or bytes stay unparsed, as in real cassettes."""
    asked = {"parsed_body": request} if isinstance(request, dict) else {"body": request}
    is_whole = isinstance(answer, dict)
    answered = {"parsed_body": answer} if is_whole else {"body": {"string": answer}}
    headers = {"content-type": ["application/json" if is_whole else "text/event-stream"]}
    return {
        "request": {"method": method, "uri": uri, "headers": {}, **asked},
        "response": {"status": {"code": status}, "headers": headers, **answered},
    }


def commit_cassettes(repository, cassettes):
    """Commit the turns of each conversation, and return the commit."""
    files = {}
    for conversation, turns in cassettes.items():
        files[f"tests/cassettes/{conversation}.yaml"] = yaml.safe_dump({"interactions": turns}, sort_keys=False)
    return commit(repository, files)


def write_folder(folder, **request):
    """A folder with the recording that `exchange()` is in the conversation "invented/hello"."""
    row = {"name": "invented/hello", "turn": 0, "host": "api.openai.com", "path": "/v1/chat/completions"}
    row |= {"request": QUESTION | request, "status": 200, "type": "application/json", "json": ANSWER}
    folder.mkdir(parents=True, exist_ok=True)
    (folder / FILE).write_bytes(lzma.compress(json.dumps(row).encode()))
