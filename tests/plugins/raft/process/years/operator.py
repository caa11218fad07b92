"""The manual's steps for members, backups and certificates, in an order that a seed chooses."""

import shutil
import signal
import subprocess
from collections.abc import Callable
from itertools import count
from pathlib import Path
from random import Random
from typing import Final

import trustme

from tests.plugins.raft.process.years import judge
from tests.plugins.raft.process.years.machine import COMMAND_S, SECRET, Machine
from tests.released.releases import CHECKOUT

MEMBERS_MIN: Final = 3
MEMBERS_MAX: Final = 5
RENEWED: Final = "renewed certificates are used"


class Stuck(Exception):
    """The manual's steps lead no further."""


class Operator:
    """Runs one group. With several `versions`, each start of a node draws one of them.

    The operator never updates the other nodes' entries in `--peers`, because the manual does not ask for that.
    Only in a group of several versions, the operator does, because the last release depends on these entries.
    """

    def __init__(self, folder: Path, seed: int, versions: tuple[str, ...], say: Callable[[str], None]) -> None:
        self.findings: list[str] = []
        self._folder = folder
        self._random = Random(seed)
        self._versions = versions
        self._say = say
        self._authority = trustme.CA()
        self._machines: list[Machine] = []
        self._members: dict[int, Machine] = {}
        self._keys: list[str] = []
        self._serials = count(1)
        self._step = ""

    def play(self, steps: int) -> None:
        """Found a group and take so many steps. Ends early when the group is stuck, and leaves no process behind."""
        deck: list[Callable[[], None]] = []
        try:
            self.take(self.found)
            for _ in range(steps):
                deck = deck or self._shuffled_steps()
                self.take(self.add if len(self._members) < MEMBERS_MIN else deck.pop())
        except Stuck as error:
            self._note(f"stuck: {error}")
        finally:
            for machine in self._machines:
                machine.stop(signal.SIGKILL)

    def take(self, step: Callable[[], None]) -> None:
        """Take a step, and check the group afterwards."""
        self._step = step.__name__.replace("_", " ")
        self._say(self._step)
        step()
        members = self._members.values()
        self._require(lambda: judge.check_ready(members))
        self._note(judge.settled(lambda: judge.check_lists(members)))
        self._note(judge.settled(lambda: judge.check_keys(members, self._keys)))
        self._write()

    def _shuffled_steps(self) -> list[Callable[[], None]]:
        """Every kind of step comes once before any comes again."""
        steps = [self.add, self.remove, self.replace, self.move, self.lose_disk, self.restore, self.renew_certificates]
        steps += [self.cut_power, self.move_during_an_outage, self.restart_during_an_outage]
        self._random.shuffle(steps)
        return steps

    # --- The manual's steps

    def found(self) -> None:
        self._set_up_group(range(1, self._random.choice((1, 3, 3)) + 1))
        for machine in self._members.values():
            self._start(machine)

    def add(self) -> None:
        if len(self._members) == MEMBERS_MAX:
            self.remove()
        number = next(number for number in count(1) if number not in self._members)
        self._join(number, "add")

    def remove(self) -> None:
        if len(self._members) == MEMBERS_MIN:
            self.add()
            self._require(lambda: judge.check_ready(self._members.values()))
        machine = self._members.pop(self._pick().number)
        self._command("member", "remove", machine.number)
        assert machine.process is not None
        try:
            code = machine.process.wait(COMMAND_S)
        except subprocess.TimeoutExpired:
            raise Stuck(f"node {machine.number} was removed, and goes on running") from None
        self._note(f"node {machine.number} was removed, and exits with {code}" if code else "")

    def replace(self) -> None:
        dead = self._members.pop(self._pick().number)
        dead.stop(signal.SIGKILL)
        self._join(dead.number, "replace")

    def move(self) -> None:
        self._move(self._pick())

    def lose_disk(self) -> None:
        self._lose_disk(self._pick())

    def cut_power(self) -> None:
        for machine in self._members.values():
            machine.stop(signal.SIGKILL)
        for machine in self._members.values():
            self._restart(machine)

    def move_during_an_outage(self) -> None:
        """One node misses the move of another, and comes back as it was, elsewhere, or with a new disk."""
        absent = self._pick()
        absent.stop(signal.SIGKILL)
        self.move()
        self._require(lambda: judge.check_ready(self._running()))
        self._write()
        self._random.choice((self._restart, self._move, self._lose_disk))(absent)

    def restart_during_an_outage(self) -> None:
        """A node restarts while a member that has moved is down, and so cannot tell its address again."""
        number = self._pick().number
        self._move(self._members[number])
        self._require(lambda: judge.check_ready(self._running()) or judge.check_lists(self._members.values()))
        self._members[number].stop(signal.SIGKILL)
        self._restart(self._pick())
        self._require(lambda: judge.check_ready(self._running()))
        self._note(judge.settled(lambda: judge.check_lists(self._members.values())))
        self._random.choice((self._restart, self._lose_disk))(self._members[number])

    def restore(self) -> None:
        """Restore onto new machines. The write after the backup is gone afterwards."""
        backup = self._folder / "store.backup"
        self._command("backup", backup)
        saved = list(self._keys)
        self._write()
        self._keys = saved
        for machine in self._members.values():
            machine.stop()
        self._set_up_group(range(1, MEMBERS_MIN + 1))
        # A second restore needs a larger jump than the first.
        bump = f"--bump-revision={next(self._serials)}000000000"
        for machine in self._members.values():
            done = machine.run(
                "restore", backup, f"--id={machine.number}", f"--peers={machine.peers}", "--data-dir=raft", bump
            )
            if done.returncode:
                raise Stuck(f"`restore` fails: {done.stderr.strip()}")
            self._restart(machine)

    def renew_certificates(self) -> None:
        """Replace the authority, and with it every certificate. Only a new connection shows that it has worked."""
        old = self._authority.cert_pem.bytes()
        self._authority = trustme.CA()
        new = self._authority.cert_pem.bytes()
        self._renew(lambda machine: (machine.folder / "ca.pem").write_bytes(old + new))
        self._renew(self._issue_certificate)
        self._renew(lambda machine: (machine.folder / "ca.pem").write_bytes(new))
        self._restart(self._pick())

    # --- Their parts

    def _new_machine(self, number: int) -> Machine:
        machine = Machine(number, self._folder / f"machine-{len(self._machines) + 1}", version=self._versions[0])
        self._machines.append(machine)
        machine.folder.mkdir()
        (machine.folder / "secret").write_text(SECRET)
        self._authority.cert_pem.write_to_path(machine.folder / "ca.pem")
        self._issue_certificate(machine)
        return machine

    def _issue_certificate(self, machine: Machine) -> None:
        certificate = self._authority.issue_cert("raft-node")
        certificate.private_key_pem.write_to_path(machine.folder / "node.key")
        certificate.cert_chain_pems[0].write_to_path(machine.folder / "node.pem")

    def _set_up_group(self, numbers: range) -> None:
        self._members = {number: self._new_machine(number) for number in numbers}
        for machine in self._members.values():
            self._list_all(machine)

    def _list_all(self, machine: Machine) -> None:
        machine.others = {number: other.address for number, other in self._members.items()}

    def _start(self, machine: Machine, *options: str) -> None:
        if len(self._versions) > 1:
            self._list_all(machine)
        machine.version = self._random.choice(self._versions)
        self._say(
            f"  node {machine.number} of {machine.version} starts with --peers {machine.peers} {' '.join(options)}"
        )
        machine.start(*options)

    def _restart(self, machine: Machine) -> None:
        machine.stop()
        self._start(machine, "--require-data")

    def _move(self, old: Machine) -> None:
        old.stop()
        new = self._members[old.number] = self._new_machine(old.number)
        new.others = old.others
        old.data_dir.rename(new.data_dir)
        self._restart(new)

    def _lose_disk(self, machine: Machine) -> None:
        machine.stop(signal.SIGKILL)
        shutil.rmtree(machine.data_dir)
        self._start(machine, "--join")

    def _join(self, number: int, action: str) -> None:
        machine = self._new_machine(number)
        named = self._pick()
        machine.others = {named.number: named.address}
        self._require(lambda: judge.check_ready(self._running()))
        self._start(machine, "--join")
        # People take a while to type the next command, and read what the node says meanwhile.
        self._require(lambda: judge.check_waiting(machine))
        is_judged = machine.version == CHECKOUT or len(self._versions) == 1
        if is_judged and "raft recover" in machine.get("/status")["problem"]:
            self._note(f"node {number} suggests `recover` while the group has a leader")
        self._command("member", action, number, machine.address)
        self._members[number] = machine

    def _renew(self, replace_files: Callable[[Machine], object]) -> None:
        renewals = {number: machine.log().count(RENEWED) for number, machine in self._members.items()}
        for machine in self._members.values():
            replace_files(machine)
        for number, machine in self._members.items():
            if machine.version == CHECKOUT:
                self._wait_for_renewal(machine, renewals[number])
            else:
                # The manual of 0.3.0 asks for a restart.
                self._restart(machine)
                self._require(lambda: judge.check_ready(self._members.values()))

    def _wait_for_renewal(self, machine: Machine, renewals: int) -> None:
        complaint = f"node {machine.number} does not pick up its renewed files"
        self._require(lambda: "" if machine.log().count(RENEWED) > renewals else complaint)

    def _command(self, *words: object) -> None:
        machine = self._pick()
        done = machine.run(*words, f"--url={machine.url}", "--secret-file=secret")
        if done.returncode:
            raise Stuck(f"`{' '.join(map(str, words))}` fails: {done.stderr.strip()}")

    def _write(self) -> None:
        self._keys.append(f"lock-{next(self._serials)}")
        self._note(judge.check_lock(self._running(), self._keys[-1]))

    def _running(self) -> list[Machine]:
        return [machine for _, machine in sorted(self._members.items()) if machine.process is not None]

    def _pick(self) -> Machine:
        return self._random.choice(self._running())

    def _require(self, check: Callable[[], str]) -> None:
        if complaint := judge.settled(check):
            raise Stuck(complaint)

    def _note(self, complaint: str) -> None:
        if complaint:
            self.findings.append(f"{self._step}: {complaint}")
            self._say(f"  FOUND {complaint}")
