"""JSON documents that people write and save: read as a model, or refused with the place and the cause."""

from pathlib import Path
from typing import TypeVar

import trio
from pydantic import BaseModel

from host.asgi.body import parse_json
from host.base.errors import HostError, HttpProblem
from host.base.text_files import decode_text

Model = TypeVar("Model", bound=BaseModel)


async def read_json_file(path: Path, model: type[Model]) -> Model:
    """Read a JSON document that a person has saved, as an object of the pydantic model.

    Raises:
        HostError: the file cannot be read, is not JSON in UTF-8, or does not fit the model. The message has the place
            and the cause.
    """
    try:
        data = await trio.Path(path).read_bytes()
    except OSError as error:
        raise HostError(f"{path}: {error.strerror or error}") from None
    text = decode_text(data, str(path))
    try:
        return parse_json(text.encode(), model)
    except HttpProblem as problem:
        reason = problem.detail.replace("the body", "the file")
        raise HostError(f"{path}: {reason}") from None
