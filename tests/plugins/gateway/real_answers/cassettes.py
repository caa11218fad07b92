"""Reads the cassettes of Pydantic AI's tests from git, and selects the exchanges with model providers.

A cassette is a YAML file of the library VCR.py. It holds the HTTP exchanges of one test, which we call its turns.
"""

import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path, PurePosixPath
from urllib.parse import unquote, urlsplit

import yaml

from tests.not_run import NOT_RUN
from tests.plugins.gateway.real_answers.assembling import Json
from tests.plugins.gateway.real_answers.meaning import meaning_of
from tests.plugins.gateway.real_answers.recordings import Recording, provider_of

CASSETTE_BYTES_MAX = 400_000
EXCHANGE_BYTES_MAX = 120_000
"""Larger cassettes and exchanges consist mostly of pictures, sound or documents."""
_ENDPOINTS = r"/(chat/completions|responses|messages|converse|converse-stream)$|:(streamG|g)enerateContent$"
_LEFT_OUT = {
    # An echo server answered.
    "test_openai/test_invalid_response",
    "test_openai/test_text_response",
    # The answers have made-up ids.
    "test_openai_responses/test_openai_previous_response_id",
    "test_openai_responses/test_openai_previous_response_id_auto_mode",
    "test_openai_responses/test_openai_responses_verbosity",
    # Nova runs a tool itself. The tests' stand-in for Bedrock lacks that feature, and refuses the second turn.
    "test_bedrock/test_bedrock_model_with_code_execution_tool",
}


def read(repository: Path, commit: str) -> list[Recording]:
    recordings = []
    for path, blob in _cassettes(repository, commit).items():
        cassette = yaml.load(_git(repository, "cat-file", "blob", blob), yaml.CSafeLoader)
        conversation = f"{path.parent.name}/{path.stem}"
        recordings += filter(_is_selected, _recordings_in(conversation, cassette))
    return recordings


def _git(repository: Path, *arguments: str) -> bytes:
    return subprocess.check_output(["git", "-C", repository, *arguments])


def _cassettes(repository: Path, commit: str) -> dict[PurePosixPath, str]:
    """The blob of each cassette that is small enough. A mirror may lack large files."""
    listing = _git(repository, "ls-tree", "-r", "--long", "-z", "--full-tree", commit, "tests").decode()
    blobs = {}
    for entry in re.finditer(r"blob (?P<blob>\w+) +(?P<size>\w+)\t(?P<path>[^\0]+\.yaml)\0", listing):
        if not entry["size"].isdigit():
            print(f"{NOT_RUN}the repository lacks the cassette {entry['path']}")
        elif int(entry["size"]) <= CASSETTE_BYTES_MAX:
            blobs[PurePosixPath(entry["path"])] = entry["blob"]
    return blobs


def _recordings_in(conversation: str, cassette: Json) -> Iterator[Recording]:
    """The turns that ask a model for an answer. Cassettes of gRPC and WebSockets have none."""
    for turn, exchange in enumerate(cassette.get("interactions", ())):
        request = exchange.get("request", {})
        address = urlsplit(request.get("uri", ""))
        path = unquote(address.path)
        if request.get("method") != "POST" or not re.search(_ENDPOINTS, path):
            continue
        body = _body_of(request)
        if body is None:
            continue
        response = exchange["response"]
        headers = {name.lower(): values for name, values in response["headers"].items()}
        yield Recording(
            conversation=conversation,
            turn=turn,
            provider=provider_of(address.hostname, path),
            path=path,
            request=body,
            status=response["status"]["code"],
            content_type=headers.get("content-type", ["application/json"])[0],
            content=_content_of(response),
        )


def _body_of(request: Json) -> Json | None:
    """The request's document, or None if its body is no JSON text. Some bodies were edited after their recording."""
    if "parsed_body" in request:
        return request["parsed_body"]
    try:
        return json.loads(request["body"])
    except TypeError, ValueError:
        return None


def _content_of(response: Json) -> bytes:
    if "parsed_body" in response:
        return json.dumps(response["parsed_body"]).encode()
    content = response["body"]["string"]
    return content if isinstance(content, bytes) else content.encode()


def _is_selected(recording: Recording) -> bool:
    """Whether it is a whole answer or a refusal. A background response gets its answer only in a later request."""
    if len(json.dumps(recording.request)) + len(recording.content) > EXCHANGE_BYTES_MAX:
        return False
    if recording.request.get("background") or recording.conversation in _LEFT_OUT:
        return False
    if recording.status != 200:
        return True
    # The provider broke these answers off. The gateway makes errors of them, as `sdk_types/test_answers.py` checks.
    return meaning_of(recording.api, recording.answer).ending not in ("error", "unexpected_tool_call")
