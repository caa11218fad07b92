"""A follower sends a client to the leader with exactly the key that it asked for."""

import pytest

from plugins.raft.kv_routes import KvRoutes


@pytest.mark.parametrize(
    ("key", "path"),
    [
        ("page?id=7", "/kv/page%3Fid%3D7"),
        ("page#top", "/kv/page%23top"),
        ("..", "/kv/%2E%2E"),
        ("a/b", "/kv/a%2Fb"),
        ("50%25", "/kv/50%2525"),
        ("grün", "/kv/gr%C3%BCn"),
    ],
)
def test_redirect_encodes_what_would_name_another_key(key: str, path: str) -> None:
    assert KvRoutes.path_of(key.encode()) == path
