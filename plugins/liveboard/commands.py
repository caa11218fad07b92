"""Liveboard on the command line."""

import json
import sys
from argparse import ArgumentParser, Namespace
from pathlib import Path
from typing import Any, Final

from host.api import HostError, PlainCommand, PlainContext, print_result

STEP_SEEDS: Final = 250


def _soak_arguments(parser: ArgumentParser) -> None:
    parser.description = (
        "Test Liveboard itself. Each seed simulates one session on a faulty network, and checks that all clients end "
        "with the same board. The default number of seeds takes minutes. Exits with 1 if it finds a fault."
    )
    parser.add_argument("--seeds", type=int, default=10_000, help="number of seeds, default 10,000")
    parser.add_argument("--seed", type=int, default=0, help="first seed, default 0")
    parser.add_argument("--report", type=Path, metavar="FILE", help="write a summary as Markdown")
    parser.epilog = "example: quartet liveboard soak --seeds 500 --seed 42"


def _soak(ctx: PlainContext, arguments: Namespace) -> int:
    """Run the network simulation for each seed and print the results. Exit 0 if all converged, else 1."""
    from plugins.liveboard.simulation.soak import play, soak_page, summed

    if arguments.seeds < 1:
        raise HostError("--seeds must be at least 1")
    report: Path | None = arguments.report
    if report is not None and not report.parent.is_dir():
        raise HostError(f"cannot write {report}: the folder {report.parent} does not exist")
    last = arguments.seed + arguments.seeds
    parts: list[dict[str, Any]] = []
    for first in range(arguments.seed, last, STEP_SEEDS):
        count = min(STEP_SEEDS, last - first)
        parts.append(play(first, count))
        broken = sum(part["seeds"] - part["converged"] for part in parts)
        sys.stderr.write(f"\r{first + count - arguments.seed:,} of {arguments.seeds:,} seeds, {broken} broken ")
        sys.stderr.flush()
    sys.stderr.write("\n")
    result = summed(parts)
    print_result(result)
    if report is not None:
        try:
            report.write_text(soak_page(result))
        except OSError as error:
            raise HostError(f"cannot write {report}: {error.strerror}") from None
    return 1 if result["faults"] else 0


def _verify_arguments(parser: ArgumentParser) -> None:
    parser.description = (
        "Check a certificate, which is a signed copy of a board. This needs no running server. "
        "Exits with 0 if the certificate is valid, and with 1 if it is not."
    )
    parser.add_argument("file", type=Path, help="a certificate, downloaded under Menu, Check this board")
    parser.add_argument("--key", help="the room's public key in hex; default: the key in the certificate")
    parser.epilog = "example: quartet liveboard verify board.json"


def _verify(ctx: PlainContext, arguments: Namespace) -> int:
    """Recompute a certificate from its operations and check its signature. Exit code 0 when all of it holds, else 1."""
    from plugins.liveboard.certificates import CertificateError, verify

    try:
        found = verify(json.loads(arguments.file.read_bytes()), arguments.key)
    except OSError as error:
        raise HostError(f"cannot read {arguments.file}: {error.strerror}") from None
    except (CertificateError, ValueError, RecursionError) as error:
        sys.stdout.write(f"does not hold: {error}\n")
        return 1
    print_result(found)
    return 0


SOAK: Final = PlainCommand("soak", "Run the network simulation for many seeds.", _soak, _soak_arguments)
VERIFY: Final = PlainCommand("verify", "Check a board's certificate without its server.", _verify, _verify_arguments)
COMMANDS: Final = (SOAK, VERIFY)
