"""`/v1/files` and `/v1/batches`, in OpenAI's form (API reference, "Files" and "Batch")."""

import re
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import batched
from pathlib import Path
from typing import Annotated, Any, Final

import trio
from pydantic import AfterValidator, BaseModel, ConfigDict, Field

from host.api import Operation, Request, Response, ServiceError, json_response, operations_of, routes_of
from plugins.gateway.api.http_input import headers_by_name
from plugins.gateway.api.keyed_routes import KeyedRoutes
from plugins.gateway.api.operations import ERRORS
from plugins.gateway.api.paging import Paging, paging_of, unknown_after
from plugins.gateway.api.parsed_request import ENDPOINT_OF_PATH
from plugins.gateway.api.sending import list_document
from plugins.gateway.batch.records import Batch, Expiry, File, new_id
from plugins.gateway.batch.spool import Spool
from plugins.gateway.batch.store import BatchStore, copy_content
from plugins.gateway.batch.uploads import read_upload
from plugins.gateway.budgets.refusals import check_budgets
from plugins.gateway.config.settings import BatchSettings
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.labels import labels_in_headers
from plugins.gateway.keys.admission import Key
from plugins.gateway.upstream.attempt import RELAYED

FILES: Final = "/v1/files"
BATCHES: Final = "/v1/batches"
WINDOW_S: Final = 86_400
WINDOW_S_MAX: Final = 7 * WINDOW_S
"""OpenAI has only "24h", and other providers allow up to "7d"."""
ENDPOINTS: Final = tuple(path for path, endpoint in ENDPOINT_OF_PATH.items() if endpoint not in RELAYED)
FORM_BYTES_MAX: Final = 64 * 1024
"""Maximum size of a form, excluding its file."""
_NAME_LENGTH_MAX: Final = 512
_ID: Final = re.compile(r"(file-|batch_)[0-9a-f]{24}(-output|-error)?")
_DOCUMENTS_PER_TURN: Final = 1000


def _operation(method: str, path: str, summary: str, answer: str, **more: Any) -> Operation:
    """An operation that is called with a key and returns the API's standard errors."""
    refusals = {status: ERRORS[status] for status in ((400, 401, 404, 409, 429) if "{" in path else (400, 401, 429))}
    return Operation(method, path, summary, responses={200: answer, **refusals}, **more)


def _with_version(endpoint: str) -> str:
    """Some clients leave `/v1` out."""
    return f"/v1{endpoint}" if f"/v1{endpoint}" in ENDPOINTS else endpoint


class NewBatch(BaseModel):
    """A batch as its client asks for it."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    input_file_id: Annotated[str, Field(pattern=r"^[^\x00]*$")]
    endpoint: Annotated[str, AfterValidator(_with_version)]
    completion_window: Annotated[str, Field(pattern=r"^[0-9]{1,3}[hd]$")]
    metadata: Annotated[dict[str, str], Field(max_length=16)] | None = None
    output_expires_after: Expiry | None = None


class BatchRoutes:
    """The handlers for a batch store. `wake` notifies the runner of a new batch. Uploads pass through `folder`."""

    def __init__(
        self, routes: KeyedRoutes, store: BatchStore, settings: BatchSettings, folder: Path, wake: Callable[[], None]
    ) -> None:
        self._store = store
        self._settings = settings
        self._folder = folder
        self._wake = wake
        for operation, handler in routes_of(self):
            routes.add(operation.method, operation.path, handler)

    @_operation("POST", FILES, "Upload a file for a batch or a prompt, as a form", "The file")
    async def upload(self, request: Request, key: Key) -> Response:
        """Take a file in."""
        with Spool(self._folder) as content:
            fields, filename = await read_upload(request, content, self._settings.file_bytes_max + FORM_BYTES_MAX)
            file = await self._add_file(key, fields, filename, content)
        return json_response(file.document())

    async def _add_file(self, key: Key, fields: dict[str, str], filename: str, content: Spool) -> File:
        settings = self._settings
        if await self._store.bytes_used() + content.size_bytes > settings.files_bytes_max:
            message = "The gateway has no room for more files. Delete some, or raise batches.files_bytes_max."
            raise ApiError(413, "storage_limit_exceeded", message)
        now = int(time.time())
        kept_s = int(fields.get("expires_after[seconds]") or settings.kept)
        self._check_expiry(kept_s, "expires_after")
        file = File(
            id=new_id("file-"),
            tenant=key.tenant,
            filename=filename[:_NAME_LENGTH_MAX],
            purpose=fields["purpose"],
            bytes=content.size_bytes,
            created_at=now,
            expires_at=now + kept_s,
        )
        await self._store.add_file(file, content)
        return file

    @_operation("GET", FILES, "The files of the key", "A list")
    async def list_files(self, request: Request, key: Key) -> Response:
        """The files, page by page."""
        paging = _one_more(request, limit=10_000, limit_max=10_000)
        return await _page(await self._store.files(key.tenant, request.query.get("purpose"), paging), paging)

    @_operation("GET", f"{FILES}/{{file_id}}", "One file", "The file")
    async def file(self, request: Request, key: Key) -> Response:
        """One file."""
        file = await self._store.file(key.tenant, request.params["file_id"])
        if file is None:
            raise _no_such("File", request.params["file_id"])
        return json_response(file.document())

    @_operation("DELETE", f"{FILES}/{{file_id}}", "Delete a file", "Deleted")
    async def delete_file(self, request: Request, key: Key) -> Response:
        """Delete a file."""
        file_id = request.params["file_id"]
        if not await self._store.delete_file(key.tenant, file_id):
            raise _no_such("File", file_id)
        return json_response({"id": file_id, "object": "file", "deleted": True})

    @_operation("GET", f"{FILES}/{{file_id}}/content", "Download a file", "Its bytes")
    async def content(self, request: Request, key: Key) -> None:
        """The bytes of a file. If the store fails meanwhile, the client sees that the answer is incomplete."""
        file = await self._store.file(key.tenant, request.params["file_id"])
        if file is None:
            raise _no_such("File", request.params["file_id"])
        headers = [(b"content-type", b"application/octet-stream"), (b"content-disposition", b"attachment")]
        headers.append((b"content-length", b"%d" % file.bytes))
        await request.send({"type": "http.response.start", "status": 200, "headers": headers})

        async def send(piece: bytes) -> None:
            await request.send({"type": "http.response.body", "body": piece, "more_body": True})

        with suppress(ServiceError):
            if request.scope["method"] == "HEAD" or await copy_content(self._store, file, send):
                await request.send({"type": "http.response.body", "body": b""})

    @_operation("POST", BATCHES, "Create a batch", "The batch", request=NewBatch)
    async def create(self, request: Request, key: Key) -> Response:
        """Take a batch in. Its input is looked at when it is begun."""
        wanted = await request.json(NewBatch)
        check_budgets(key.accounts)
        if request.headers.get("x-quartet-route"):
            message = "The header x-quartet-route does not apply to a batch. Remove it, and name the model in each line"
            raise ApiError(400, None, message, param="x-quartet-route")
        if wanted.endpoint not in ENDPOINTS:
            raise ApiError(400, "invalid_endpoint", f"endpoint must be one of {', '.join(ENDPOINTS)}", param="endpoint")
        if any("\0" in text for pair in (wanted.metadata or {}).items() for text in pair):
            raise ApiError(400, None, "metadata must not have NUL characters", param="metadata")
        window_s = int(wanted.completion_window[:-1]) * (3600 if wanted.completion_window.endswith("h") else 86_400)
        if not WINDOW_S <= window_s <= WINDOW_S_MAX:
            raise ApiError(400, None, "completion_window must be from 24h to 7d", param="completion_window")
        if wanted.output_expires_after is not None:
            self._check_expiry(wanted.output_expires_after.seconds, "output_expires_after")
        file = await self._store.file(key.tenant, wanted.input_file_id)
        if file is None:
            raise _no_such("File", wanted.input_file_id, param="input_file_id")
        now = int(time.time())
        batch = Batch(
            id=new_id("batch_"),
            tenant=key.tenant,
            created_at=now,
            expires_at=now + window_s,
            labels=labels_in_headers(headers_by_name(request.scope["headers"])),
            **wanted.model_dump(),
        )
        await self._store.add_batch(batch)
        self._wake()
        return json_response(batch.document())

    @_operation("GET", BATCHES, "The batches of the key", "A list")
    async def list_batches(self, request: Request, key: Key) -> Response:
        """The batches, page by page."""
        paging = _one_more(request, limit=20, limit_max=100)
        return await _page(await self._store.batches(key.tenant, paging), paging)

    @_operation("GET", f"{BATCHES}/{{batch_id}}", "One batch", "The batch")
    async def batch(self, request: Request, key: Key) -> Response:
        """One batch."""
        return json_response((await self._batch(request, key)).document())

    @_operation("POST", f"{BATCHES}/{{batch_id}}/cancel", "Cancel a batch", "The batch")
    async def cancel(self, request: Request, key: Key) -> Response:
        """Begin no more requests of a batch; those under way still end."""
        batch = await self._batch(request, key)
        changes = {"status": "cancelling", "cancelling_at": int(time.time())}
        if not await self._store.change(batch.id, ("validating", "in_progress", "cancelling"), changes):
            raise ApiError(409, None, f"Cannot cancel a batch with status '{batch.status}'.")
        self._wake()
        return json_response((await self._batch(request, key)).document())

    def _check_expiry(self, seconds: int, param: str) -> None:
        if seconds > self._settings.kept:
            message = f"The gateway keeps a file for at most {int(self._settings.kept)} seconds. Lower {param}."
            raise ApiError(400, "invalid_value", message, param=param)

    async def _batch(self, request: Request, key: Key) -> Batch:
        batch = await self._store.batch(key.tenant, request.params["batch_id"])
        if batch is None:
            raise _no_such("Batch", request.params["batch_id"])
        return batch


FILE_OPERATIONS: Final = operations_of(BatchRoutes, below=FILES)
BATCH_OPERATIONS: Final = operations_of(BatchRoutes, below=BATCHES)


def _one_more(request: Request, *, limit: int, limit_max: int) -> Paging:
    """The page that the client asks for, and one more entry, which shows whether the list goes on."""
    paging = paging_of(request.query, limit=limit, limit_max=limit_max)
    # A client that deletes each entry while it reads the list sends an unknown id, and gets the entries that remain.
    if paging.after and not _ID.fullmatch(paging.after):
        raise unknown_after()
    return replace(paging, size=paging.size + 1)


async def _page(items: Sequence[File | Batch], paging: Paging) -> Response:
    """The answer for the entries that `_one_more` asked for."""
    documents: list[dict[str, Any]] = []
    for some in batched(items[: paging.size - 1], _DOCUMENTS_PER_TURN, strict=False):
        await trio.lowlevel.checkpoint()
        documents += (item.document() for item in some)
    return json_response(list_document(documents, has_more=len(items) == paging.size))


def _no_such(kind: str, name: str, param: str = "id") -> ApiError:
    return ApiError(404, None, f"No such {kind} object: {name[:100]}", param=param)
