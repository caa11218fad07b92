"""The header x-quartet-route cannot choose the model of a batch's lines."""

from tests.plugins.gateway.batch.kit import CHAT, as_file, line
from tests.plugins.gateway.kit import open_house


async def test_a_batch_with_the_header_is_refused_by_name(tmp_path):
    async with open_house(tmp_path) as house:
        file = await house.http.post("/v1/files", data={"purpose": "batch"}, files={"file": as_file([line(0)])})
        body = {"input_file_id": file.json()["id"], "endpoint": CHAT, "completion_window": "24h"}
        refused = await house.http.post("/v1/batches", json=body, headers={"x-quartet-route": "simulated-b/echo"})
        assert (refused.status_code, refused.json()["error"]["param"]) == (400, "x-quartet-route")
        assert (await house.http.post("/v1/batches", json=body)).status_code == 200
