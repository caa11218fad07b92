"""Postgres never has a batch's result without its bill, or a bill without its result. So a kill cannot part them."""

import psycopg
import pytest
import trio

from tests.plugins.gateway.batch.kit import CHAT, as_file, line, upload
from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.kit import open_house

LINES = 200
# Every transaction that saves a result or a bill leaves both counts behind.
COUNT_AT_COMMIT = """
CREATE TABLE public.counts (results bigint, billed bigint);
CREATE FUNCTION count_both() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO public.counts
    VALUES ((SELECT count(*) FROM gateway.batch_results), (SELECT coalesce(sum(requests), 0) FROM gateway.ledger));
    RETURN NULL;
END $$;
CREATE CONSTRAINT TRIGGER count_both AFTER INSERT ON gateway.batch_results
    INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION count_both();
CREATE CONSTRAINT TRIGGER count_both AFTER INSERT OR UPDATE ON gateway.ledger
    INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION count_both();
"""


@pytest.mark.parametrize("limits", [{}, {"budget_usd": 100}], ids=["unlimited", "with a budget"])
@pytest.mark.parametrize("temperature", [1, 0], ids=["uncached", "cached"])
async def test_a_result_and_its_bill_are_saved_together(tmp_path, postgres_url, monkeypatch, limits, temperature):
    # A busy machine must not end the wait for a result.
    monkeypatch.setattr("plugins.gateway.budgets.results._PAIRING_S", 30)
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=True) as house:
        with psycopg.connect(postgres_url) as connection:
            connection.execute(COUNT_AT_COMMIT)
        key = await make(house, "app", **limits)
        lines = [line(number) for number in range(LINES)]
        for each in lines:
            each["body"]["temperature"] = temperature
        file = (await upload(house, key, as_file(lines))).json()["id"]
        asked = {"input_file_id": file, "endpoint": CHAT, "completion_window": "24h"}
        batch = (await house.http.post("/v1/batches", json=asked, headers={"x-api-key": key})).json()
        while batch["status"] != "completed":
            await trio.sleep(0.1)
            batch = (await house.http.get(f"/v1/batches/{batch['id']}", headers={"x-api-key": key})).json()
        counts = await house.gateway.ctx.postgres.fetch_all("SELECT DISTINCT results, billed FROM public.counts")
    assert (LINES, LINES) in counts
    assert [pair for pair in counts if pair[0] != pair[1]] == []
