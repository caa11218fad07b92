"""An operator who follows only docs/raft/kubernetes.md moves kube-apiserver from etcd to the store, and back."""

import base64
import json
import re
import subprocess
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any, Final

import httpx
import pytest
import yaml

from tests.manual.pages import blocks, commands, read
from tests.plugins.raft.clients.installed import ETCDUTL, installed
from tests.plugins.raft.clients.kubernetes.kit import START_S, wait_for_apiserver
from tests.plugins.raft.clients.kubernetes.machine import TARGET, Machine
from tests.plugins.raft.clients.kubernetes.operators import NUMBERS, Operator
from tests.waiting import wait_until

pytestmark = [pytest.mark.long, pytest.mark.timeout(1200)]

PAGE: Final = "raft/kubernetes.md"
DEFAULT: Final = "/api/v1/namespaces/default"
KUBEADM_CONFIG: Final = "/api/v1/namespaces/kube-system/configmaps"
OBJECTS: Final = 100
WAITS: Final = re.compile(r"/readyz$|endpoint health$")
"""The page tells the reader to wait for these commands."""


@pytest.fixture
def operator(tmp_path: Path) -> Iterator[Operator]:
    """Its machines have what `kubeadm init` and `kubeadm join` leave of a stacked etcd and kube-apiserver."""
    installed(ETCDUTL, TARGET)
    with closing(Operator(tmp_path)) as operator:
        members = ",".join(f"cp{number}=https://10.0.0.{number}:2380" for number in NUMBERS)
        for number, machine in operator.machines.items():
            machine.make_certificates(operator.machines[1] if number > 1 else None)
            # On one loopback address, a member can listen for clients only once.
            flags = {"name": f"cp{number}", "initial-cluster": members, "listen-client-urls": "https://127.0.0.1:2379"}
            machine.cluster["etcd"] = {"local": {"extraArgs": [{"name": name, "value": flags[name]} for name in flags]}}
            machine.write("etcd local", "--dry-run")
            machine.write("control-plane apiserver", "--dry-run")
        operator.follow_manifests()
        yield operator


def follow(operator: Operator, heading: str) -> None:
    """Type the commands below a heading, and do what its sentences say between them."""
    section = read(PAGE).partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    lines = list(commands(section))
    assert lines, f"{PAGE} has no commands below {heading}"
    is_mirroring = False
    while lines:
        line = lines.pop(0)
        if operator.note(line):
            continue
        if line.startswith("quartet raft node") or " make-mirror " in line:
            operator.start(line)
            is_mirroring = " make-mirror " in line
        elif line.startswith("quartet raft import"):
            import_until_etcd_is_still(operator, line)
        elif WAITS.search(line):
            wait_for_success(operator, line)
        elif line.endswith("| sha256sum") and is_mirroring:
            wait_for_same_output(operator, line, lines.pop(0))
            operator.interrupt_last()
        elif line.endswith("| sha256sum"):
            assert operator.run(line) == operator.run(lines.pop(0))
        else:
            operator.run(line)
        if line.endswith(" on-raft.yaml"):
            [section_etcd] = blocks("yaml", section)
            file = operator.machines[1].root / "on-raft.yaml"
            file.write_text(yaml.safe_dump(yaml.safe_load(file.read_text()) | yaml.safe_load(section_etcd)))


def import_until_etcd_is_still(operator: Operator, line: str) -> None:
    """The lease of the stopped kube-apiserver can expire during the first attempt."""
    [done] = operator.attempt(line)
    if done.returncode:
        assert "the copy lacks" in done.stderr, done.stderr
        operator.run("rm -r new")
        operator.run(line)


def wait_for_success(operator: Operator, line: str) -> None:
    wait_until(lambda: not any(done.returncode for done in operator.attempt(line)), f"`{line}`", START_S, interval_s=1)


def wait_for_same_output(operator: Operator, first: str, second: str) -> None:
    wait_until(lambda: operator.run(first) == operator.run(second), f"the output of `{second}`", interval_s=1)


def write(api: httpx.Client, name: str) -> None:
    """Create a secret, whose value has every byte, and a config map."""
    value = base64.b64encode(bytes(range(256)) + name.encode()).decode()
    for kind in ("secrets", "configmaps"):
        api.post(f"{DEFAULT}/{kind}", json={"metadata": {"name": name}, "data": {"value": value}}).raise_for_status()


def objects(api: httpx.Client) -> list[dict[str, Any]]:
    lists = [api.get(f"{DEFAULT}/{kind}").raise_for_status().json() for kind in ("secrets", "configmaps")]
    return [one for listed in lists for one in listed["items"]]


def without_versions(listed: list[dict[str, Any]]) -> list[dict[str, Any]]:
    return [one | {"metadata": one["metadata"] | {"resourceVersion": ""}} for one in listed]


def version(api: httpx.Client) -> str:
    return str(api.get(f"{DEFAULT}/secrets").json()["metadata"]["resourceVersion"])


def status_of_watch(api: httpx.Client, since: str) -> object:
    """The code of the error that ends a watch, or None if it stays silent."""
    answer = api.get(f"{DEFAULT}/secrets", params={"watch": 1, "resourceVersion": since, "timeoutSeconds": 5})
    return json.loads(answer.text.splitlines()[0])["object"].get("code") if answer.text else None


def finish_kubeadms_work(machine: Machine, api: httpx.Client) -> None:
    """`kubeadm init` uploads its configuration, and gives admin.conf its rights."""
    data = {"ClusterConfiguration": yaml.safe_dump(machine.cluster)}
    api.post(KUBEADM_CONFIG, json={"metadata": {"name": "kubeadm-config"}, "data": data}).raise_for_status()
    rights = ("admins", "--clusterrole=cluster-admin", "--group=kubeadm:cluster-admins")
    subprocess.run(machine.kubectl("create", "clusterrolebinding", *rights), env={}, check=True)


def uploaded_configuration(api: httpx.Client) -> Any:
    return yaml.safe_load(api.get(f"{KUBEADM_CONFIG}/kubeadm-config").json()["data"]["ClusterConfiguration"])


def check_kubeadms_view(operator: Operator, configuration: Any) -> None:
    """kubeadm's preflight accepts the uploaded configuration, and its manifest is the one that the page has made."""
    machine = operator.machines[1]
    manifest = machine.manifests / "kube-apiserver.yaml"
    edited = manifest.read_text()
    machine.cluster = yaml.safe_load(machine.below_root(yaml.safe_dump(configuration)))
    machine.write("control-plane apiserver", "--dry-run")
    assert re.findall("--etcd-.*", manifest.read_text()) == re.findall("--etcd-.*", edited)
    manifest.write_text(edited)
    machine.cluster = yaml.safe_load(machine.with_loopback_urls(yaml.safe_dump(machine.cluster)))
    assert machine.preflight_findings() == []


def test_the_pages_commands_move_a_cluster_to_the_store_and_back(operator: Operator) -> None:
    first = operator.machines[1]
    stacked = first.cluster
    with first.api() as api:
        wait_for_apiserver(api)
        finish_kubeadms_work(first, api)
        for number in range(OBJECTS):
            write(api, f"on-etcd-{number}")
        on_etcd = objects(api)
        etcds_version = version(api)

        follow(operator, "Before you begin")
        follow(operator, "Move from etcd")
        assert not [machine.host for machine in operator.machines.values() if "etcd" in machine.programs]
        assert objects(api) == on_etcd
        assert status_of_watch(api, etcds_version) == 410
        check_kubeadms_view(operator, uploaded_configuration(api))
        with httpx.Client(verify=first.store_trust(None), trust_env=False) as stranger:
            for machine in operator.machines.values():
                with pytest.raises(httpx.TransportError):
                    stranger.get(f"https://{machine.on_loopback('127.0.0.1:8101')}/version")

        certificates = {file: file.read_text() for file in first.pki.rglob("*.crt")}
        follow(operator, "Operate it")
        renewed = {file.stem for file, text in certificates.items() if file.read_text() != text}
        assert renewed == {"server", "peer", "healthcheck-client", "apiserver-etcd-client"}
        assert b"/registry/secrets/default/on-etcd-1" in (first.root / "store.backup").read_bytes()

        write(api, "on-the-store")
        api.delete(f"{DEFAULT}/secrets/on-etcd-0").raise_for_status()
        on_the_store = objects(api)
        stores_version = version(api)

        follow(operator, "Go back to etcd")
        operator.kill_started()
        assert without_versions(objects(api)) == without_versions(on_the_store)
        assert status_of_watch(api, stores_version) == 410
        assert uploaded_configuration(api) == stacked
        write(api, "on-etcd-again")
    assert not [one.host for one in operator.machines.values() if "Traceback" in one.log("quartet").read_text()]
