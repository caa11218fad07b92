"""The machines of the pages on Raft groups. Each is a folder and two free ports of this one."""

import re
import subprocess

from tests.manual.reader import Reader
from tests.ports import free_port

FIRST_MEMBERS = (1, 2, 3)


class Machines:
    """Types a command on the machines that it is meant for. Machine N has the address 10.0.0.N."""

    def __init__(self, reader: Reader) -> None:
        self.reader = reader
        self.nodes: dict[int, subprocess.Popen[bytes]] = {}
        self.first_command = ""
        self.options = ""
        for number in (*FIRST_MEMBERS, 4, 9):
            for port in (7100, 8100, 9100):
                names = (f"10.0.0.{number}:{port + 1}", f"127.0.0.1:{port + number}")
                reader.addresses |= dict.fromkeys(names, f"127.0.0.1:{free_port()}")

    def run(self, command: str) -> str:
        if command.startswith("quartet raft member") and "--url" not in command:
            # The default address is not the test's own.
            command += " --url http://127.0.0.1:8101"
        return "".join(self.reader.run(on_machine(number, command)) for number in machines_for(command))

    def start_group(self, command: str) -> None:
        """Start the nodes in place of the running ones. `…` stands for the options of the last whole command."""
        _, dots, self.options = command.partition(" … ")
        if not dots:
            self.first_command = command
        command = f"{self.first_command} {self.options}"
        self.reader.kill_started()
        for number in machines_for(command):
            self._start(number, command)
        site = "--cacert ca.pem https" if "--http-cert" in command else "http"
        if "--http-client-ca" in command:
            site = f"--cert client.pem --key client.key {site}"
        for number in machines_for(command):
            self.reader.wait_for(f"curl {site}://10.0.0.{number}:8101/readyz")

    def join(self, member: int, machine: int) -> None:
        """Start a new node as the page says in words. A running node with its id dies first."""
        if member in self.nodes:
            self.nodes[member].kill()
        own = f"--id {member} --join --peers 1=10.0.0.1:7101,{member}=10.0.0.{machine}:7101"
        self._start(machine, re.sub(r"--id N --peers \S+", own, f"{self.first_command} {self.options}"))
        self.reader.wait_for("curl http://10.0.0.1:8101/readyz")

    def _start(self, number: int, command: str) -> None:
        self.nodes[number] = self.reader.start(on_machine(number, command), shows="{")


def machines_for(command: str) -> tuple[int, ...]:
    return FIRST_MEMBERS if "--id N" in command else (1,)


def on_machine(number: int, command: str) -> str:
    command = command.replace("/var/lib/", f"machine-{number}-").replace(" 0.0.0.0:", f" 10.0.0.{number}:")
    return re.sub(r"(?<=[ 0-])N\b", str(number), command)
