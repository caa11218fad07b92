"""The parameters of lists and uploads take effect, or are refused by name."""

from pathlib import Path

import httpx

from tests.plugins.gateway.kit import House, open_house

DAY_S = 86_400


async def upload(house: House, **fields: str) -> httpx.Response:
    return await house.http.post("/v1/files", data={"purpose": "batch", **fields}, files={"file": ("a.jsonl", b"{}")})


async def test_a_list_refuses_a_paging_parameter_that_cannot_take_effect(tmp_path: Path) -> None:
    async def ids(path: str, **query: str) -> list[str]:
        return [each["id"] for each in (await house.http.get(path, params=query)).json()["data"]]

    async with open_house(tmp_path) as house:
        for _ in range(3):
            await upload(house)
        items = [{"role": "user", "content": text} for text in "abc"]
        made = await house.http.post("/v1/responses", json={"model": "simulated/echo", "input": items})
        input_items = f"/v1/responses/{made.json()['id']}/input_items"
        for path in ("/v1/files", "/v1/batches", input_items):
            for name, value in (("order", "up"), ("after", "nope"), ("before", "x"), ("limit", "abc"), ("limit", "0")):
                answer = await house.http.get(path, params={name: value})
                assert (answer.status_code, answer.json()["error"]["param"]) == (400, name), path
        for path in (input_items, "/v1/files"):
            newest, middle, oldest = await ids(path)
            assert await ids(path, order="ASC") == [oldest, middle, newest]
            assert await ids(path, order="asc", after=oldest, limit="1") == [middle]
        # A client may delete each file while it reads the list.
        await house.http.delete(f"/v1/files/{newest}")
        assert await ids("/v1/files", after=newest) == [middle, oldest]


async def test_an_expiry_beyond_the_time_that_files_are_kept_is_refused(tmp_path: Path) -> None:
    async with open_house(tmp_path, batches={"kept": 2 * DAY_S}) as house:
        file = (await upload(house, **{"expires_after[seconds]": str(2 * DAY_S)})).json()
        assert file["expires_at"] - file["created_at"] == 2 * DAY_S
        for fields in ({"expires_after[seconds]": str(3 * DAY_S)}, {"expires_after[anchor]": "last_active_at"}):
            assert (await upload(house, **fields)).json()["error"]["param"] == "expires_after"
        batch = {"input_file_id": file["id"], "endpoint": "/v1/responses", "completion_window": "24h"}
        expiry = {"anchor": "created_at", "seconds": 3 * DAY_S}
        refused = await house.http.post("/v1/batches", json=batch | {"output_expires_after": expiry})
        assert refused.json()["error"]["param"] == "output_expires_after"
