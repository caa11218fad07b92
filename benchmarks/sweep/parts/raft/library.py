"""A program that uses `quartet_raft` with its own state machine. `library_program.py` is that program."""

import socket
from pathlib import Path
from typing import Final

from benchmarks.sweep.session import Sweep
from tests.ports import free_port

ITEMS: Final = 3_000
WAIT_S: Final = 240.0
_STEPS: Final = {
    "open": False,
    "propose many, with snapshots": True,
    "propose": False,
    "read": False,
    "open again": True,
    "add_member": True,
}
"""Each step of the program, and whether it is bulk work."""


def run(sweep: Sweep) -> None:
    # The program comes from this checkout, also if the library comes from another.
    program = Path(__file__).with_name("library_program.py")
    program.copy_into(sweep.folder)
    sweep.environment["PYTHONPATH"] += f":{sweep.folder}"
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(WAIT_S)
        numbers = (listener.getsockname()[1], free_port(), free_port(), ITEMS * sweep.scale)
        with sweep.started(program.stem, *map(str, numbers)), listener.accept()[0] as link:
            link.settimeout(WAIT_S)
            for step, is_bulk in _STEPS.items():
                with sweep.timed(f"library {step}", bulk=is_bulk):
                    link.sendall(b"!")
                    assert link.recv(1), "the program has ended"
