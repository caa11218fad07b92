"""A control-plane machine as kubeadm sets it up. Its files are below one folder, and its programs use loopback."""

import base64
import re
import shutil
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

import httpx
import yaml

from tests.plugins.raft.clients.installed import (
    ETCD,
    ETCDCTL,
    KUBE_APISERVER,
    KUBEADM,
    KUBECTL,
    KUBERNETES_VERSION,
    installed,
)
from tests.ports import free_port
from tests.waiting import PATIENCE_S

TARGET: Final = "test-kubernetes-cluster"
PORTS: Final = {"kube-apiserver": 6443, "kube-controller-manager": 10257, "kube-scheduler": 10259}
_URL: Final = re.compile(r"(?<=://)[\d.]+:\d+")
_API: Final = "kubeadm.k8s.io/v1beta4"


class Machine:
    """Machine N believes that it has the address 10.0.0.N. `addresses` maps each such address and port to loopback.

    No program starts with an address that `addresses` lacks.
    """

    def __init__(self, root: Path, number: int, addresses: dict[str, str]) -> None:
        installed(KUBEADM, TARGET)
        self.root = root
        self.host = f"10.0.0.{number}"
        self.addresses = addresses
        for port in PORTS.values():
            addresses[f"{self.host}:{port}"] = f"127.0.0.1:{free_port()}"
        self.etc = root / "etc" / "kubernetes"
        self.pki = self.etc / "pki"
        self.manifests = self.etc / "manifests"
        self.manifests.mkdir(parents=True)
        self.kubeconfig = self.etc / "super-admin.conf"
        self.cluster: dict[str, Any] = {
            "apiVersion": _API,
            "kind": "ClusterConfiguration",
            # Without a version, kubeadm would look one up.
            "kubernetesVersion": f"v{KUBERNETES_VERSION}",
            "certificatesDir": str(self.pki),
            "apiServer": {"certSANs": ["127.0.0.1"]},
        }
        self.programs: dict[str, subprocess.Popen[bytes]] = {}

    def _kubeadm(self, phase: str, *options: str) -> subprocess.CompletedProcess[str]:
        """Run a phase of `kubeadm init`. It finds no other program, such as modprobe, and no container runtime."""
        node = {"name": "localhost", "criSocket": f"unix://{self.root}/no-runtime", "imagePullPolicy": "Never"}
        endpoint = {"advertiseAddress": self.host, "bindPort": PORTS["kube-apiserver"]}
        own = {"apiVersion": _API, "kind": "InitConfiguration", "localAPIEndpoint": endpoint, "nodeRegistration": node}
        config = self.root / "kubeadm.yaml"
        config.write_text(yaml.safe_dump_all([own, self.cluster]))
        # A dry run writes the manifests to this folder, and not to the system's.
        environment = {"PATH": str(self.root / "no-programs"), "KUBEADM_INIT_DRYRUN_DIR": str(self.manifests)}
        command = [str(KUBEADM), "init", "phase", *phase.split(), f"--config={config}", *options]
        return subprocess.run(command, env=environment, capture_output=True, text=True, check=False)

    def write(self, phase: str, *options: str) -> None:
        """Run a phase that must succeed."""
        done = self._kubeadm(phase, *options)
        assert done.returncode == 0, done.stderr

    def preflight_findings(self) -> list[str]:
        """kubeadm's errors and warnings about the external etcd. Its other checks concern the machine."""
        output = self._kubeadm("preflight", "--dry-run", "--v=1", "--ignore-preflight-errors=IsPrivilegedUser").stderr
        assert "validating the external etcd version" in output, output
        return re.findall(r"\[(?:ERROR|WARNING) ExternalEtcd.*", output)

    def make_certificates(self, first: "Machine | None" = None) -> None:
        """A further machine shares the etcd authority of the `first`."""
        if first is not None:
            (self.pki / "etcd").mkdir(parents=True)
            for file in first.pki.glob("etcd/ca.*"):
                shutil.copy(file, self.pki / "etcd")
        self.write("certs all")
        self.write("kubeconfig all", f"--kubeconfig-dir={self.etc}")
        for file in self.etc.glob("*.conf"):
            file.write_text(self.with_loopback_urls(file.read_text()))

    def start(self, name: str, *options: str) -> None:
        """Run the command of a static pod's manifest as a plain process."""
        [container] = yaml.safe_load((self.manifests / f"{name}.yaml").read_text())["spec"]["containers"]
        flags = [self.with_loopback_urls(self.below_root(flag)) for flag in container["command"][1:]]
        if name in PORTS:
            flags += ["--bind-address=127.0.0.1", f"--secure-port={self.url(name).port}"]
        if name == "kube-controller-manager":
            flags.append(f"--flex-volume-plugin-dir={self.root}/volume-plugins")
        program = ETCD if name == "etcd" else KUBE_APISERVER.with_name(name)
        with self.log(name).open("a") as log:
            self.programs[name] = subprocess.Popen([program, *flags, *options], stdout=log, stderr=log, env={})

    def kill(self, name: str) -> None:
        with self.programs.pop(name) as process:
            process.kill()

    def close(self) -> None:
        for name in list(self.programs):
            self.kill(name)

    def log(self, name: str) -> Path:
        return self.root / f"{name}.log"

    def url(self, name: str) -> httpx.URL:
        return httpx.URL("https://" + self.addresses[f"{self.host}:{PORTS[name]}"])

    def below_root(self, text: str) -> str:
        """Point the system's paths in a command to this machine's folder."""
        return re.sub(r"(?<![\w/.-])(?=/etc/|/var/)", str(self.root), text)

    def on_loopback(self, address: str) -> str:
        """The real address for one that this machine uses."""
        if address in self.addresses.values():
            return address
        return self.addresses[address.replace("127.0.0.1:", f"{self.host}:")]

    def with_loopback_urls(self, text: str) -> str:
        return _URL.sub(lambda found: self.on_loopback(found[0]), text)

    def store_trust(self, client: str | None = "apiserver-etcd-client") -> ssl.SSLContext:
        """Trusts etcd's authority, and shows the certificate that kubeadm made under this name."""
        context = ssl.create_default_context(cafile=self.pki / "etcd" / "ca.crt")
        if client is not None:
            context.load_cert_chain(self.pki / f"{client}.crt", self.pki / f"{client}.key")
        return context

    def etcdctl(self, url: str, client: str | None = "apiserver-etcd-client") -> list[str]:
        """The command line of etcdctl with the same trust and certificate."""
        command = [str(ETCDCTL), f"--endpoints={url}", f"--cacert={self.pki}/etcd/ca.crt"]
        if client is not None:
            command += [f"--cert={self.pki}/{client}.crt", f"--key={self.pki}/{client}.key"]
        return command

    def kubectl(self, *words: str) -> list[str]:
        """The command line of kubectl as the cluster's administrator."""
        return [str(KUBECTL), f"--kubeconfig={self.kubeconfig}", f"--cache-dir={self.root}/kubectl", *words]

    @contextmanager
    def api(self) -> Iterator[httpx.Client]:
        """A client of kube-apiserver as the cluster's administrator."""
        [user] = yaml.safe_load(self.kubeconfig.read_text())["users"]
        identity = self.root / "admin.pem"
        identity.write_bytes(b"".join(map(base64.b64decode, user["user"].values())))
        context = ssl.create_default_context(cafile=self.pki / "ca.crt")
        context.load_cert_chain(identity)
        url = self.url("kube-apiserver")
        with httpx.Client(base_url=url, verify=context, timeout=PATIENCE_S, trust_env=False) as client:
            yield client
