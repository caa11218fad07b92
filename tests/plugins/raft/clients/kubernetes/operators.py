"""Types the commands of docs/raft/kubernetes.md on three machines, and plays their kubelets' part for static pods."""

import os
import re
import subprocess
import sys
from pathlib import Path
from typing import Final

from tests.plugins.raft.clients.installed import GO_PROGRAMS, KUBEADM
from tests.plugins.raft.clients.kubernetes.machine import Machine
from tests.ports import free_port
from tests.waiting import PATIENCE_S

NUMBERS: Final = (1, 2, 3)
_PLACES: Final = {
    "# on machine 1": {1: 1},
    "# on each machine": {1: 1, 2: 2, 3: 3},
    "# on machine 1, with N as 1, 2 and 3": {1: 1, 2: 1, 3: 1},
}
"""For each comment of the page: the values of N, each with the machine on which the command is typed."""
_ADDRESS: Final = re.compile(r"\d+\.\d+\.\d+\.\d+:\d+")


class Operator:
    """Only the first machine runs kube-apiserver. The others have its manifest too."""

    def __init__(self, folder: Path) -> None:
        self.addresses: dict[str, str] = {}
        self.machines = {number: Machine(folder / f"m{number}", number, self.addresses) for number in NUMBERS}
        for machine in self.machines.values():
            for port in (2379, 2380, 2381, 7101, 8101, 9101):
                self.addresses[f"{machine.host}:{port}"] = f"127.0.0.1:{free_port()}"
            (machine.root / "var" / "lib").mkdir(parents=True)
        self._place = _PLACES["# on machine 1"]
        self._exports: list[str] = []
        self._started: list[subprocess.Popen[bytes]] = []

    def note(self, line: str) -> bool:
        """Take note of a comment or an `export`. Returns False for any other line."""
        if line.startswith("#"):
            self._place = _PLACES[line]
        elif line.startswith("export "):
            self._exports.append(line)
        return line.startswith(("#", "export "))

    def attempt(self, command: str) -> list[subprocess.CompletedProcess[str]]:
        """Type a command wherever the last comment says."""
        results = []
        for number, place in self._place.items():
            machine = self.machines[place]
            results.append(
                subprocess.run(
                    self._shell(command, number, machine),
                    cwd=machine.root,
                    env=_environment(machine),
                    capture_output=True,
                    text=True,
                    timeout=PATIENCE_S,
                    check=False,
                )
            )
        return results

    def run(self, command: str) -> str:
        """The command must succeed. Returns its output."""
        results = self.attempt(command)
        for done in results:
            assert done.returncode == 0, f"`{command}` ended with {done.returncode}: {done.stderr}{done.stdout}"
        self.follow_manifests()
        return "".join(done.stdout for done in results)

    def start(self, command: str) -> None:
        """Start a command that keeps running."""
        for number, place in self._place.items():
            machine = self.machines[place]
            shell = self._shell(f"exec {command}", number, machine)
            with machine.log(command.split()[0]).open("a") as log:
                process = subprocess.Popen(shell, cwd=machine.root, env=_environment(machine), stdout=log, stderr=log)
            self._started.append(process)

    def interrupt_last(self) -> None:
        """Stands for Ctrl-C. It sends SIGTERM, because the children of a background job ignore SIGINT."""
        with self._started.pop() as process:
            process.terminate()

    def kill_started(self) -> None:
        while self._started:
            with self._started.pop() as process:
                process.kill()

    def close(self) -> None:
        self.kill_started()
        for machine in self.machines.values():
            machine.close()

    def follow_manifests(self) -> None:
        for number, machine in self.machines.items():
            for name in ("etcd", "kube-apiserver") if number == 1 else ("etcd",):
                is_wanted = (machine.manifests / f"{name}.yaml").exists()
                if is_wanted and name not in machine.programs:
                    machine.start(name)
                elif name in machine.programs and not is_wanted:
                    machine.kill(name)

    def _shell(self, command: str, number: int, machine: Machine) -> list[str]:
        line = re.sub(r"(?<=[ .n])N\b", str(number), command)
        line = re.sub(r"\bNAME(\d?)\b", lambda found: f"cp{found[1] or number}", line)
        if line.startswith("scp "):
            target = self.machines[number]
            line = line.removeprefix("s").replace(f" {target.host}:", f" {target.root}")
        # The addresses that sed writes into a manifest are mapped when its program starts.
        if not line.startswith("sed "):
            line = _ADDRESS.sub(lambda found: machine.on_loopback(found[0]), line)
        return ["bash", "-e", "-o", "pipefail", "-c", machine.below_root("\n".join([*self._exports, line]))]


def _environment(machine: Machine) -> dict[str, str]:
    folders = [Path(sys.executable).parent, GO_PROGRAMS, KUBEADM.parent, os.environ["PATH"]]
    return {"PATH": os.pathsep.join(map(str, folders)), "HOME": str(machine.root)}
