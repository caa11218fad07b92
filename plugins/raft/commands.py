"""Raft on the command line: `quartet raft sim | soak | shrink | rules`."""

import os
import platform
import sys
import time
from argparse import ArgumentParser, ArgumentTypeError, Namespace
from itertools import chain
from pathlib import Path
from typing import Any, Final

from host.api import PlainCommand, PlainContext, print_result
from plugins.raft.process.command import positive
from plugins.raft.sim import reports
from plugins.raft.sim.days import LATER, plan_of
from plugins.raft.sim.link import LinkError, decode_link, encode_link
from plugins.raft.sim.outcome import Outcome
from plugins.raft.sim.plan import Plan
from plugins.raft.sim.rules import RULES, rule_named
from plugins.raft.sim.shrink import RUNS_MAX, shrink
from plugins.raft.sim.soak import Found, Total, search, soak, world_of
from plugins.raft.sim.violation import Violation
from plugins.raft.sim.wide.days import slow_plan_of
from plugins.raft.sim.world import World

RULE_SEEDS_MAX: Final = 10_000
"""Seeds that `rules` tries for each rule before it says that none was found."""


def _count(text: str) -> int:
    """A whole number of at least 0."""
    if not text.isdecimal():
        raise ArgumentTypeError(f"{text!r} is not a whole number")
    return int(text)


def _rule(text: str) -> str:
    """The name of a rule, or nothing."""
    try:
        return rule_named(text).name if text else ""
    except ValueError as error:
        raise ArgumentTypeError(str(error)) from None


def _plan(text: str) -> Plan:
    """The plan of a link."""
    try:
        return decode_link(text)
    except LinkError as error:
        raise ArgumentTypeError(str(error)) from None


def _writable(text: str) -> Path:
    """A file for a report. It is checked at once, because the report comes only after a long run."""
    file = Path(text)
    if text.endswith("/") or os.path.isdir(file):
        raise ArgumentTypeError(f"{text} is a folder: name a file")
    if not os.path.isdir(file.parent):
        raise ArgumentTypeError(f"{text} cannot be written: there is no folder {file.parent}")
    if not os.access(file if os.path.exists(file) else file.parent, os.W_OK):
        raise ArgumentTypeError(f"{text} cannot be written: check its permissions")
    return file


def _write_report(file: Path, text: str) -> bool:
    """Returns False after it has printed an error."""
    try:
        file.write_text(text)
    except OSError as error:
        sys.stderr.write(f"{file} was not written: {error.strerror or error}\n")
        return False
    return True


def _add_rule(parser: ArgumentParser) -> None:
    parser.add_argument("--rule", type=_rule, default="", metavar="NAME", help="run nodes without this rule")


def _add_run_options(parser: ArgumentParser, seed: int, about_seed: str) -> None:
    """Add the options that choose one run."""
    choice = parser.add_mutually_exclusive_group()
    # argparse converts a default that is a string. It would not notice an option whose value is the default itself.
    choice.add_argument("--seed", type=_count, default=str(seed), help=f"{about_seed}; default {seed}")
    choice.add_argument(
        "--link",
        type=_plan,
        default=None,
        metavar="LINK",
        help="the run of a link, such as v2x7; the lab's page can play v2s7, which has Raft without the store",
    )


def _refuses_rule(arguments: Namespace) -> bool:
    """Whether `--rule` contradicts `--link`, which decides the whole run. Prints the error."""
    if arguments.link is None or arguments.rule in ("", arguments.link.rule):
        return False
    sys.stderr.write("--rule cannot change the run of --link: give --seed with --rule, or --link alone\n")
    return True


def _chosen_plan(arguments: Namespace) -> Plan:
    """The plan of the link, or else of the seed. Nodes that lack a rule run without the store, as in `rules`."""
    plan: Plan = arguments.link or (plan_of if arguments.rule else slow_plan_of)(arguments.seed, arguments.rule)
    return plan


def _outcome_document(outcome: Outcome) -> dict[str, Any]:
    return {**outcome._asdict(), "exercised": dict(outcome.exercised)}


# --- sim


def _sim_arguments(parser: ArgumentParser) -> None:
    _add_run_options(parser, 1, "which run")
    parser.add_argument("--steps", type=_count, default=None, help="stop after so many events")
    parser.add_argument("--trace", action="store_true", help="print each step with its actions of the specification")
    _add_rule(parser)
    parser.epilog = "example: quartet raft sim --seed 7 --trace --steps 200"


def _trace_line(world: World, before: int) -> str | None:
    """The step just taken, if a node took one."""
    spec = world.spec
    if spec is None or not spec.actions or world.spec_steps == before:
        return None
    actions = ", ".join(f"{a.name}({a.node}{f', {a.other}' if a.other else ''})" for a in spec.actions)
    return f"{world.now / 1000:10.3f} ms  {actions}"


def _run_steps(world: World, steps_max: int | None, *, trace: bool) -> Outcome:
    """Run step by step, to the end or as far as is asked for."""
    name = detail = ""
    try:
        while steps_max is None or world.events < steps_max:
            before = world.spec_steps
            if not world.step():
                world.check_end()
                break
            if trace and (line := _trace_line(world, before)) is not None:
                sys.stdout.write(line + "\n")
    except Violation as violation:
        name, detail = violation.name, violation.detail
    return world.outcome(name, detail)


def _sim(ctx: PlainContext, arguments: Namespace) -> int:
    """Run one plan and print the result. Exit code 0 if no guarantee was violated, else 1."""
    if _refuses_rule(arguments):
        return 2
    plan = _chosen_plan(arguments)
    # The specification objects to what a node without a rule does, before anything comes of it: `--trace` shows that.
    world = world_of(plan, spec=arguments.trace or not plan.rule)
    if arguments.trace or arguments.steps is not None:
        outcome = _run_steps(world, arguments.steps, trace=arguments.trace)
    else:
        outcome = world.run()
    document = {"link": encode_link(plan), **_outcome_document(outcome)}
    print_result(document | {"faults": len(plan.faults), "nodes": plan.nodes})
    return 1 if outcome.violation else 0


SIM: Final = PlainCommand("sim", "Run one simulated group, from a seed or a link.", _sim, _sim_arguments)


# --- soak


def _soak_arguments(parser: ArgumentParser) -> None:
    parser.add_argument(
        "--seeds",
        type=positive,
        default=100,
        help="number of seeds; a quarter as many runs with newer kinds of faults follow; default 100",
    )
    parser.add_argument("--first", type=_count, default=0, help="the first seed; default 0")
    parser.add_argument("--no-spec", action="store_true", help="leave the TLA+ specification out, which is quicker")
    parser.add_argument("--report", type=_writable, default=None, metavar="FILE", help="write a summary as Markdown")
    _add_rule(parser)
    parser.epilog = "example: quartet raft soak --seeds 10000 --report soak.md"


def _soak(ctx: PlainContext, arguments: Namespace) -> int:
    """Run many seeds and print the sum. Exit code 0 when every promise was kept in each, else 1."""
    started, total = time.process_time(), Total()
    has_spec = not arguments.no_spec
    drawn = soak(arguments.first, arguments.seeds, arguments.rule, spec=has_spec, is_wide=not arguments.rule)
    later = soak(LATER + arguments.first, -(-arguments.seeds // 4), arguments.rule, spec=has_spec)
    for plan, outcome in chain(drawn, later):
        total = total.plus(plan, outcome)
        if outcome.violation:
            sys.stderr.write(f"{encode_link(plan)}: {outcome.violation}: {outcome.detail}\n")
    run = reports.SoakRun(
        arguments.first, arguments.seeds, total, time.process_time() - started, has_spec, platform.python_version()
    )
    print_result(reports.soak_document(run))
    if arguments.report is not None and not _write_report(arguments.report, reports.soak_page(run)):
        return 1
    return 1 if total.failures else 0


SOAK: Final = PlainCommand("soak", "Simulate many seeds and report violations.", _soak, _soak_arguments)


# --- shrink


def _shrink_arguments(parser: ArgumentParser) -> None:
    _add_run_options(parser, 0, "the failing run")
    parser.add_argument("--runs", type=_count, default=RUNS_MAX, help=f"runs to try at most; default {RUNS_MAX}")
    _add_rule(parser)
    parser.epilog = "example: quartet raft shrink --seed 30 --rule term-and-vote-persisted"


def _shrink(ctx: PlainContext, arguments: Namespace) -> int:
    """Shorten a failing run; prints it with its link. Exit code 2 when it breaks none."""
    if _refuses_rule(arguments):
        return 2
    plan = _chosen_plan(arguments)
    try:
        small = shrink(plan, runs_max=arguments.runs)
    except ValueError as error:
        sys.stderr.write(f"{error}\n")
        return 2
    outcome = world_of(small, spec=False).run()
    document = {"link": encode_link(small), **_outcome_document(outcome)}
    document["faults"] = [f"{fault.at_us / 1000:g} ms {fault.kind.name} {fault.a} {fault.b}" for fault in small.faults]
    print_result(document)
    return 0


SHRINK: Final = PlainCommand("shrink", "Shorten a failing run.", _shrink, _shrink_arguments)


# --- rules


def _rules_arguments(parser: ArgumentParser) -> None:
    parser.add_argument(
        "--seeds-max", type=_count, default=RULE_SEEDS_MAX, help=f"seeds to try for each; default {RULE_SEEDS_MAX:,}"
    )
    parser.add_argument("--write", type=_writable, default=None, metavar="FILE", help="write the table as Markdown")
    _add_rule(parser)
    parser.epilog = "example: quartet raft rules --write rules.md"


def _rules(ctx: PlainContext, arguments: Namespace) -> int:
    """Take each rule out and count the seeds until a promise breaks. Exit code 1 when some absence goes unnoticed."""
    rows: list[tuple[Found, Found]] = []
    for rule in RULES:
        if arguments.rule not in ("", rule.name):
            continue
        *_, promise = search(rule, max(1, arguments.seeds_max), spec=False)
        *_, spec = search(rule, max(1, arguments.seeds_max), spec=True)
        rows.append((promise, spec))
        sys.stderr.write(reports.rule_line(promise, spec) + "\n")
    print_result({"rules": [reports.rule_document(*row) for row in rows]})
    if arguments.write is not None:
        page = reports.rules_page(rows, arguments.seeds_max)
        if not _write_report(arguments.write, page):
            return 1
    return 0 if all(promise.seeds for promise, _ in rows) else 1


RULES_COMMAND: Final = PlainCommand(
    "rules", "Take each rule of Raft out and see what catches it.", _rules, _rules_arguments
)

# --- replay


def _replay_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("file", type=Path, help="a recording that was downloaded from the lab")


def _replay(ctx: PlainContext, arguments: Namespace) -> int:
    """Replay a recording and print what happened. Exit code 0 when it came to its own hash and kept every promise."""
    from plugins.raft.lab.recording.recording import decode_recording
    from plugins.raft.lab.recording.replay_documents import replay_document
    from plugins.raft.lab.recording.serialization import NotFrozen  # only this command needs the lab

    try:
        document = replay_document(decode_recording(arguments.file.read_bytes()))
    except (OSError, NotFrozen) as error:
        sys.stderr.write(f"{arguments.file} cannot be replayed: {error}\n")
        return 2
    events = [event for frame in document["frames"] for event in frame.get("e", ())]
    lines = [f"{(event['t'] - document['from_ms']) / 1000:.3f} s  {event['text']}" for event in events]
    found = {name: document[name] for name in ("hash", "replayed_hash", "verified", "steps")}
    print_result({**found, "verdict": document["checks"]["verdict"], "events": lines})
    return 0 if document["verified"] and document["checks"]["verdict"] == "holds" else 1


REPLAY: Final = PlainCommand("replay", "Replay a recording of the lab from its file.", _replay, _replay_arguments)

COMMANDS: Final = (SIM, SOAK, SHRINK, RULES_COMMAND, REPLAY)
