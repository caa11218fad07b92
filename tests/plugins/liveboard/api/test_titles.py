"""A board's name is changed by whoever may draw there, and by nobody else."""

import psycopg

from host.testing import running_host


async def test_name_is_changed_by_who_may_draw_and_stays_after_a_restart(postgres_url, redis_url, tmp_path) -> None:
    servers = {"postgres_url": postgres_url, "redis_url": redis_url, "data_dir": tmp_path}
    async with running_host({"liveboard": {}}, **servers) as host:
        made = (await host.http.post("/api/liveboard/rooms", json={"title": "Plan"})).json()
        path = f"/api/liveboard/rooms/{made['room']}"
        keys = {who: {"x-liveboard-key": made[f"{who}_key"]} for who in ("edit", "view")}
        for headers, title, status in (
            ({}, "Mine", 403),
            (keys["view"], "Mine", 403),
            (keys["edit"], "", 422),
            (keys["edit"], "a\x00b", 422),
            (keys["edit"], "תוכנית", 200),
        ):
            assert (await host.http.patch(path, json={"title": title}, headers=headers)).status_code == status
        assert (await host.http.get(path, headers=keys["view"])).json()["title"] == "תוכנית"
    async with running_host({"liveboard": {}}, **servers) as host:
        assert (await host.http.get(path, headers=keys["view"])).json()["title"] == "תוכנית"
        with psycopg.connect(postgres_url) as other_host:
            other_host.execute("UPDATE liveboard.rooms SET title = 'Elsewhere'")
        assert (await host.http.get(path, headers=keys["view"])).json()["title"] == "Elsewhere"
