"""The writes to the shared cache keep up with the misses."""

from pathlib import Path

import trio

from tests.plugins.gateway.kit import open_house


async def test_all_waiting_entries_go_to_redis_in_one_round_trip(tmp_path: Path, redis_url: str) -> None:
    async with open_house(tmp_path, redis_url=redis_url, use_redis=True) as house:
        store, keys = house.gateway.store, [b"%d" % number for number in range(100)]
        assert house.gateway.redis is not None
        redis = house.gateway.redis.client
        for key in keys:
            store._to_write.send_nowait((key, b"answer"))
        with trio.fail_after(30):
            while await redis.get(b"quartet:gateway:answer:1:" + keys[0]) is None:
                pass
            assert store._writes.statistics().current_buffer_used == 0
            for key in keys:
                while await redis.get(b"quartet:gateway:answer:1:" + key) is None:
                    pass
