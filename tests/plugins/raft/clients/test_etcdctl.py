"""etcdctl prints the same for our nodes as for real etcd, and our schema agrees with the one inside etcd."""

import json
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import trustme
from google.protobuf.descriptor_pb2 import DescriptorProto, FileDescriptorSet

from benchmarks import raft_etcd
from plugins.raft.process.etcd.schema import CLASSES, METHODS
from plugins.raft.process.local import LocalGroup
from tests.plugins.raft.clients.installed import ETCD, ETCDCTL, GO_PROGRAMS, installed
from tests.plugins.raft.clients.operators_tools import REPORTED_DESCRIPTORS, REPORTED_ETCD
from tests.plugins.raft.clients.stores import NEWER_STATUS, USER, Etcdctl, store, wait_for

pytestmark = pytest.mark.slow

COMMANDS = """
put a 1; put b 2; put c 0; put a 3 --prev-kv; put "" x; put nothing --ignore-value; put a 1 --lease 1234
get a; get nothing; get a c; get "" --prefix; get b --from-key --keys-only; get a --rev 2; get a --rev 99
get "" --prefix --limit 2 -w json; get a z --sort-by VALUE --order DESCEND; get a z --sort-by MODIFY -w fields
get a --consistency s --hex; del nothing; del b d --prev-kv; put b 4 -w json
put held x --lease LEASE; put held y --ignore-lease; lease timetolive LEASE --keys; lease list
lease keep-alive --once LEASE; lease revoke LEASE; lease revoke LEASE; lease timetolive LEASE; get held
lease keep-alive --once LEASE; compaction 3; compaction 3; compaction 99; get a --rev 2; watch a --rev 2
lock door echo inside; alarm list; alarm disarm; endpoint health; endpoint hashkv --rev 2; endpoint hashkv --rev 99
move-leader 1234; defrag; defrag --cluster; defrag -w json; get b
"""
TRANSACTION = 'value("a") = "3"\nmod("b") > "1"\n\nput a 5\nget a z\ndel b\n\nget a\n\n'
VARYING = re.compile(
    r'\{"level":"warn".*\n|(?i:"(cluster_?id|member_?id|raft_?term)" ?: ?\d+)|\b[0-9a-f]{12,16}\b|remaining\(\d+s\)'
    r"|127\.0\.0\.1:\d+|took (= )?.*"
)
NEWER_FIELDS = {
    *("SnapshotResponse.version", "HashKVResponse.hash_revision"),
    *(f"StatusResponse.{name}" for name in NEWER_STATUS),
}
"""They came after the version that our nodes report."""
NOT_SERVED = re.compile(r"/(User|Role|AuthEnable|AuthDisable|Member(Add|Remove|Update|Promote)|Downgrade|RangeStream)")
"""The methods that the manual lists as differences."""


def lines(process: Any, count: int, typed: str = "") -> str:
    print(typed, end="", file=process.stdin, flush=True)
    return "".join(process.stdout.readline() for _ in range(count))


def session(etcdctl: Etcdctl) -> Iterator[str]:
    yield (granted := etcdctl.run("lease grant 600"))
    for words in re.split(r"[;\n]", COMMANDS.strip()):
        yield f"{words}: " + etcdctl.run(words.replace("LEASE", granted.split()[1]))
    yield from (etcdctl.run("txn -w json", TRANSACTION) for _ in range(2))
    yield from (etcdctl.run("put large", "x" * size) for size in (1_500_000, 1_600_000))
    yield str(len(etcdctl.run("get large")))
    with etcdctl.running("watch -i") as watch:
        yield lines(watch, 10, "watch a --rev 4 --prev-kv\n")
        yield lines(watch, 1, "progress\n")
        etcdctl.run("del a")
        yield lines(watch, 5)
    with etcdctl.running("elect chair ann") as ann:
        yield lines(ann, 2)
        with etcdctl.running("elect chair bob") as bob, etcdctl.running("elect -l chair") as observer:
            yield lines(observer, 2)
            wait_for("the second candidate", lambda: "bob" in etcdctl.run("get chair --prefix"))
            ann.send_signal(signal.SIGINT)
            yield lines(bob, 2) + lines(observer, 2)
    yield etcdctl.run(f"get a --user {USER}:wrong")
    yield etcdctl.run("get a --user=")
    yield str([list(member) for member in json.loads(etcdctl.run("member list -w json"))["members"]])
    yield etcdctl.run("auth status").splitlines()[0]
    for one in json.loads(etcdctl.run("endpoint status --cluster -w json")):
        yield str([name for name in one["Status"] if name not in NEWER_STATUS])
    hashes = [one["HashKV"] for one in json.loads(etcdctl.run("endpoint hashkv --cluster --rev 5 -w json"))]
    yield str((len({one["hash"] for one in hashes}), [one["compact_revision"] for one in hashes]))


@pytest.mark.parametrize("is_secured", [False, True])
@pytest.mark.parametrize("etcd", [ETCD, REPORTED_ETCD], ids=["newest", "reported"])
def test_etcdctl_prints_what_it_prints_for_etcd(
    tmp_path_factory: Any, monkeypatch: pytest.MonkeyPatch, etcd: Path, is_secured: bool
) -> None:
    installed(ETCDCTL)
    monkeypatch.setattr(raft_etcd, "ETCD", installed(etcd))
    printed = {}
    for kind in ("etcd", "ours"):
        with store(kind, tmp_path_factory.mktemp(kind), trustme.CA() if is_secured else None) as group:
            printed[kind] = [VARYING.sub("", text) for text in session(Etcdctl(group))]
    assert printed["etcd"][1] == "put a 1: OK\n"
    assert [pair for pair in zip(printed["ours"], printed["etcd"], strict=True) if pair[0] != pair[1]] == []


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has /proc")
def test_etcdctl_measures_the_memory_that_data_takes(tmp_path: Path) -> None:
    with LocalGroup(tmp_path, 1) as group:
        command = [installed(ETCDCTL), f"--endpoints={group.urls[group.leader()]}", "check", "datascale"]
        assert "PASS: Approximate system memory used" in subprocess.check_output(command, text=True)


@pytest.mark.parametrize(
    ("program", "newer"), [(GO_PROGRAMS / "descriptors", NEWER_FIELDS), (REPORTED_DESCRIPTORS, set())]
)
def test_our_schema_agrees_with_etcds_descriptors(program: Path, newer: set[str]) -> None:
    files = FileDescriptorSet.FromString(subprocess.check_output([installed(program)])).file
    messages = {f".{file.package}.{one.name}": one for file in files for one in file.message_type}
    methods = {f"/{f.package}.{s.name}/{one.name}": one for f in files for s in f.service for one in s.method}
    compared, differences = set(), set()

    def shapes(message: DescriptorProto) -> set[tuple[Any, ...]]:
        return {
            (f.name, f.number, f.label, f.HasField("oneof_index"), f.TYPE_INT32 if f.type == f.TYPE_ENUM else f.type)
            for f in message.field
        }

    def compare(name: str, their_name: str) -> None:
        if (name, their_name) not in compared:
            compared.add((name, their_name))
            ours, theirs = DescriptorProto(), messages[their_name]
            CLASSES[name].DESCRIPTOR.CopyToProto(ours)
            differences.update(f"{theirs.name}.{shape[0]}" for shape in shapes(ours) ^ shapes(theirs))
            types = {field.name: field.type_name for field in theirs.field}
            for field in ours.field:
                if field.type_name:
                    compare(field.type_name.rpartition(".")[2], types[field.name])

    for path, (_, request, answer) in METHODS.items():
        compare(request, methods[path].input_type)
        compare(answer, methods[path].output_type)
    assert {name for name, _ in compared} == set(CLASSES)
    # etcd never sets this field.
    assert differences == {"LeaseGrantResponse.error"} | newer
    lacking = {path for path in methods.keys() - METHODS.keys() if path.startswith(("/etcdserverpb.", "/v3"))}
    assert {path for path in lacking if not NOT_SERVED.search(path)} == set()
