"""A route that declares a form gets one, and its handler reads it. The mount's other routes still refuse forms."""

import re

import httpx
import pytest

from host.api import Operation, Router, json_response
from host.testing import running_host
from tests.host.sign_in.kit import plugin_file
from tests.web.kit import ROOT

PLUGIN = """
from host.api import *

EXAMPLE

@Operation("POST", "/api/notes/{number}/pin", "Pin a note")
@Operation("PUT", "/api/notes/{number}", "Change a note", form={"text": {"type": "string"}})
@Operation("DELETE", "/api/notes/{number}", "Delete a note")
async def other(request):
    return json_response({})

@hookimpl
def quartet_info():
    return PluginInfo(summary="Takes notes.", requires_api="1.8")

@hookimpl
def quartet_routes():
    return [Mount("/api/notes", Router(add_note, other), OPERATIONS)]
"""


@pytest.mark.parametrize("operations", ["operations_of(add_note, other)", "()"])
async def test_the_manuals_form_needs_no_content_type_on_its_mount(tmp_path, operations):
    example = re.search(r"```python\n(@Operation.*?)```", (ROOT / "docs/plugins/forms.md").read_text(), re.S)[1]
    source = PLUGIN.replace("EXAMPLE", example).replace("OPERATIONS", operations)
    async with running_host(plugin_file(tmp_path, "notes", source), data_dir=tmp_path) as host:
        http = host.http
        text = {"text": "Grüße & more"}
        assert (await http.post("/api/notes", data=text)).json() == {**text, "photo_bytes": []}
        with_photo = await http.post("/api/notes", data=text, files={"photo": bytes(200_000)})
        assert with_photo.json() == {**text, "photo_bytes": [200_000]}
        assert (await http.put("/api/notes/7", data=text)).status_code == 200

        assert (await http.post("/api/notes", data={"txet": "a"})).status_code == 422
        assert (
            await http.post("/api/notes", data=text, headers={"origin": "https://other.example"})
        ).status_code == 403
        assert (await http.post("/api/notes/7/pin", data=text)).status_code == 415
        assert (await http.request("DELETE", "/api/notes/7", data=text)).status_code == 415


@Operation("POST", "/", "Shows a form", own_inputs=True)
async def show(request):
    form = await request.form()
    files = [[file.filename, file.content_type, file.content.decode()] for file in form.files("file")]
    return json_response({"last": dict(form), "tags": form.texts("tag"), "files": files})


@pytest.fixture
async def http():
    async with httpx.AsyncClient(transport=httpx.ASGITransport(Router(show)), base_url="http://test") as client:
        yield client


async def test_a_form_has_repeated_texts_and_the_files_that_were_chosen(http):
    parts = [
        'name="tag"\r\n\r\na',
        'name="tag"\r\n\r\nb',
        'name="file"; filename="a.txt"\r\nContent-Type: text/plain\r\n\r\nA',
        'name="file"; filename=""\r\nContent-Type: application/octet-stream\r\n\r\n',
    ]
    body = "".join(f"--x\r\nContent-Disposition: form-data; {part}\r\n" for part in parts) + "--x--\r\n"
    answer = await http.post("/", content=body, headers={"content-type": "multipart/form-data; boundary=x"})
    assert answer.json() == {"last": {"tag": "b"}, "tags": ["a", "b"], "files": [["a.txt", "text/plain", "A"]]}
    assert (await http.post("/")).json() == {"last": {}, "tags": [], "files": []}


@pytest.mark.parametrize(
    ("content_type", "body", "status"),
    [
        ("application/json", b"{}", 415),
        ("application/x-www-form-urlencoded", b"tag=M%FCller", 400),
        ("multipart/form-data", b"no boundary", 400),
        ("application/x-www-form-urlencoded", b"tag=" + b"a" * 2**20, 413),
    ],
    ids=["JSON", "Latin-1", "malformed", "too large"],
)
async def test_a_body_that_is_no_readable_form_is_refused(http, content_type, body, status):
    assert (await http.post("/", content=body, headers={"content-type": content_type})).status_code == status
