"""Reads the bodies of HTML forms."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from io import BytesIO
from typing import Final
from urllib.parse import unquote_to_bytes

from host.base.errors import HttpProblem

_URL_ENCODED: Final = "application/x-www-form-urlencoded"
FORM_TYPES: Final = (_URL_ENCODED, "multipart/form-data")
DECLARE_FORM: Final = "A route takes a form only if its Operation lists the fields in form="
_PARTS_MAX: Final = 10_000


@dataclass(frozen=True, slots=True)
class Upload:
    """A file of a `Form`."""

    filename: str
    """The file's name. The client chooses it, so never use it as a path."""
    content_type: str
    """The content type that the client claims."""
    content: bytes
    """The file's bytes."""


class Form(Mapping[str, str]):
    """The fields of an HTML form, as a mapping from a field's name to its text. Since plugin API 1.8.

    Declare the fields in the `Operation`, and read them with `request.form()`:

    ```python
    @Operation("POST", "/api/notes", "Add a note", form={"text": {"type": "string"}, "photo": {"format": "binary"}})
    async def add_note(request: Request) -> Response:
        form = await request.form()
        sizes = [len(photo.content) for photo in form.files("photo")]
        return json_response({"text": form.get("text", ""), "photo_bytes": sizes})
    ```

    A client may leave any field out. If a field is repeated, `form[name]` is its last text.
    """

    def __init__(self, text_fields: Sequence[tuple[str, str]], file_fields: Sequence[tuple[str, Upload]]) -> None:
        self.text_fields = text_fields
        self.file_fields = file_fields
        self._last_texts = dict(text_fields)

    def __getitem__(self, name: str) -> str:
        return self._last_texts[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._last_texts)

    def __len__(self) -> int:
        return len(self._last_texts)

    def texts(self, name: str) -> list[str]:
        """All texts of a repeated field, such as a group of checkboxes."""
        return [text for field, text in self.text_fields if field == name]

    def files(self, name: str) -> list[Upload]:
        """The files of a field. The list is empty if the user has chosen no file."""
        return [file for field, file in self.file_fields if field == name and (file.filename or file.content)]


def is_form(content_type: str) -> bool:
    """Whether a Content-Type is that of a form."""
    return content_type.lower().startswith(FORM_TYPES)


def parse_form(content_type: str, body: bytes) -> Form:
    """Parse the body of a form. Raises `HttpProblem` 400 if it is malformed, 413 for too many parts."""
    # Werkzeug is slow to import, and few routers ever get a form.
    from werkzeug.exceptions import RequestEntityTooLarge
    from werkzeug.formparser import FormDataParser
    from werkzeug.http import parse_options_header

    media_type, options = parse_options_header(content_type)
    parser = FormDataParser(stream_factory=lambda *_, **__: BytesIO(), silent=False, max_form_parts=_PARTS_MAX)
    try:
        _, texts, files = parser.parse(BytesIO(body), media_type.lower(), len(body), options)
    except RequestEntityTooLarge:
        raise HttpProblem(413, f"the form has more than {_PARTS_MAX} parts") from None
    except ValueError as error:
        raise HttpProblem(400, f"the form cannot be read: {error}") from None
    uploads = []
    for name, file in files.items(multi=True):
        uploads.append((name, Upload(file.filename or "", file.content_type or "", file.read())))
    return Form(list(texts.items(multi=True)), uploads)


def read_form(content_type: str, body: bytes) -> Form:
    """The form for a handler. Raises like `parse_form`, 400 if it is not UTF-8, and 415 for another kind of body."""
    if not body:
        return Form((), ())
    if not is_form(content_type):
        takes = ", ".join(FORM_TYPES)
        raise HttpProblem(415, f"this route reads a form, send {takes}", headers={"Accept": takes})
    if content_type.lower().startswith(_URL_ENCODED):
        # Werkzeug would leave the escapes of other encodings in the text.
        try:
            unquote_to_bytes(body).decode()
        except UnicodeDecodeError:
            raise HttpProblem(400, "the form cannot be read: it is not UTF-8") from None
    return parse_form(content_type, body)
