"""An import goes on when the server ends a connection with GOAWAY, as a proxy and a starting node do."""

import json
from pathlib import Path

import pytest

from plugins.raft.process.backup_commands import IMPORT
from tests.host.http.server.proxies_kit import running
from tests.needs import needed
from tests.plugins.raft.etcd.served import b64, served
from tests.plugins.raft.process.kit import run
from tests.ports import free_port

pytestmark = pytest.mark.trio

LEASES = 4


def nginx_before(url: str, port: int, requests_max: int, folder: Path) -> list[str]:
    """The command of an nginx that passes gRPC on, and ends each connection after so many requests."""
    kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    folders = "".join(f"{kind}_temp_path {folder}/{kind};\n" for kind in kinds)
    upstream = url.replace("http://", "grpc://")
    server = f"listen 127.0.0.1:{port} http2; keepalive_requests {requests_max}; location / {{ grpc_pass {upstream}; }}"
    path = folder / "nginx.conf"
    http = f"access_log off; {folders} server {{ {server} }}"
    path.write_text(f"daemon off; user root; pid {folder}/pid; events {{}} http {{ {http} }}")
    return ["nginx", "-p", str(folder), "-e", "stderr", "-c", str(path)]


# The default is 1,000, and an import makes one call for each lease. With 2, each call but the first meets a GOAWAY.
@pytest.mark.parametrize("requests_max", [2, 5])
async def test_import_through_nginx_outlasts_its_connections(
    requests_max: int, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    needed("nginx", "apt install nginx-light")
    async with served(tmp_path / "old") as group:
        for lease in range(1, LEASES + 1):
            await group.ask("lease/grant", {"ID": lease, "TTL": 600})
            await group.ask("kv/put", {"key": b64(f"key-{lease}"), "lease": lease})
        port = free_port()
        async with running(nginx_before(group.nodes[1].http_url, port, requests_max, tmp_path), port, tmp_path):
            code = await run(IMPORT, f"127.0.0.1:{port}", "--peers=1=127.0.0.1:1", "--data-dir", tmp_path / "new")
    printed = capsys.readouterr()
    assert code == 0, printed.err
    report = json.loads(printed.out)
    assert report["keys"] == LEASES
    assert report["leases"] == LEASES
    assert "never expire in the copy" in printed.err
