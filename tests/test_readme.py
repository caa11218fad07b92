"""The README's request and plugin work as printed."""

import re
import subprocess
from pathlib import Path

from host.testing import started_host
from tests.needs import needed

ROOT = Path(__file__).parents[1]
README = (ROOT / "README.md").read_text(encoding="utf-8")


def test_both_requests_get_the_printed_answers(tmp_path, monkeypatch):
    needed("curl", "apt install curl")
    monkeypatch.chdir(tmp_path)
    blocks = dict(re.findall(r"```(python|toml)\n(.*?)```", README, re.S))
    Path("hello.py").write_text(blocks["python"])
    config = tmp_path / "config.toml"
    config.write_text((ROOT / "config.toml").read_text(encoding="utf-8") + blocks["toml"], encoding="utf-8")
    requests = re.findall(r"```sh\n(curl .*?)```\n\n```text\n(.*?)\n```", README, re.S)
    assert len(requests) == 2
    unused = (f"plugins.{name}.enabled=false" for name in ("frontrow", "raft", "liveboard"))
    with started_host(config, sets=("server.port=0", "plugins.gateway.use_postgres=false", *unused)) as host:
        for command, printed in requests:
            typed = command.replace("http://127.0.0.1:8000", host.url)
            answer = subprocess.check_output(["sh", "-c", typed], text=True, timeout=60)
            assert re.fullmatch(".*".join(map(re.escape, printed.split("…"))), answer), answer
