"""ZXing, which shares no code with the encoder, reads the QR codes of links."""

import random
import string

import zxingcpp
from PIL import Image, ImageOps

from host.testing import running_host
from plugins.liveboard.api.qr_codes import LINK_CHARS_MAX


def scan(rows):
    picture = Image.frombytes("L", (len(rows), len(rows)), bytes(255 * (digit == "0") for digit in "".join(rows)))
    framed = ImageOps.expand(picture, 4, fill=255)
    (code,) = zxingcpp.read_barcodes(ImageOps.scale(framed, 3, Image.Resampling.NEAREST))
    return code.text


async def test_people_with_a_key_get_a_readable_code_of_any_link(postgres_url, redis_url, tmp_path):
    async with running_host(
        {"liveboard": {}}, postgres_url=postgres_url, redis_url=redis_url, data_dir=tmp_path
    ) as host:
        made = (await host.http.post("/api/liveboard/rooms", json={})).json()
        assert made["title"] == "Untitled"
        path = f"/api/liveboard/rooms/{made['room']}/qr-code"
        key = {"x-liveboard-key": made["view_key"]}
        chance = random.Random(1)
        for length in (20, 60, 90, 130, 250, LINK_CHARS_MAX):
            link = "https://" + "".join(chance.choices(string.ascii_letters + "/#?=-_%", k=length - len("https://")))
            answer = await host.http.post(path, json={"link": link}, headers=key)
            assert scan(answer.json()["rows"]) == link
            assert answer.headers["cache-control"] == "no-store"

        assert (await host.http.post(path, json={"link": "https://a.example/"})).status_code == 403
        for refused in (link + "a", "", "words", "https://a.example/ü", "https://a.example/\n"):
            assert (await host.http.post(path, json={"link": refused}, headers=key)).status_code == 422, refused
