"""Runs the judges on the recordings. It fails if one of them finds a fault."""

import argparse
import json
import sys
import tempfile
from collections import defaultdict
from pathlib import Path

import trio

from tests.not_run import COULD_NOT_RUN
from tests.plugins.gateway.real_answers import readers, sources
from tests.plugins.gateway.real_answers.bills import bill
from tests.plugins.gateway.real_answers.changes import judge_changes
from tests.plugins.gateway.real_answers.errors import judge_errors
from tests.plugins.gateway.real_answers.plugin import CHARGES
from tests.plugins.gateway.real_answers.recordings import Recording
from tests.plugins.gateway.real_answers.replay import judge_replay
from tests.plugins.gateway.real_answers.simulations import judge_simulated, judge_stand_ins, judge_vertex
from tests.plugins.gateway.real_answers.stage import PATHS, open_stage
from tests.plugins.gateway.real_answers.verdicts import Verdicts
from tests.plugins.gateway.real_answers.written import judge_written

_PARTS = ("replay", "changes", "simulations", "refusals", "readers")


def _judge_readers(recordings: list[Recording], verdicts: Verdicts, folder: Path) -> None:
    answered = []
    with open_stage(folder) as stage:
        for recording in recordings:
            for api in PATHS if recording.status == 200 else ():
                first = stage.play(recording, api, cache="max-age=3600")
                verdicts.add("translation", recording, readers.translation(stage, first), api)
                verdicts.add("cache", recording, readers.cache(stage, first), api)
                has_failed = first.meaning.ending == "error"
                # The gateway leaves a stream that it refuses before the usage arrives.
                if not (has_failed and recording.is_stream):
                    answered.append((recording, first))
                if api == "responses" and not has_failed:
                    verdicts.add("stored responses", recording, readers.stored(stage, first))
                # Filters come last. Their keys get the same ids, which then belong to no key.
                verdicts.add("filters", recording, readers.filters(stage, first), api)
    # The host has stopped, so its observer has written every charge.
    charges = defaultdict(list)
    (folder / CHARGES).touch()
    for charge in map(json.loads, (folder / CHARGES).read_text().splitlines()):
        charges[charge["request_id"]].append(charge)
    for recording, first in answered:
        own = charges[first.reply.headers["x-request-id"]]
        verdicts.add("bills", recording, bill(recording, first, own), first.api)


def main(*arguments: str) -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("word", nargs="?", default="", help="a provider, or a part of a recording's name")
    parser.add_argument("--only", nargs="+", choices=_PARTS, default=_PARTS)
    parser.add_argument("--show", type=int, default=2, metavar="N", help="examples of each fault")
    options = parser.parse_args(arguments)
    try:
        loaded = sources.load(Path.cwd())
    except sources.WronglyNamed as error:
        parser.error(str(error))
    except sources.OutOfReach as error:
        print(f"{COULD_NOT_RUN}the recordings of real providers are missing: {error}")
        return 0
    recordings = [each for each in loaded if options.word in each.name or options.word == each.provider]
    if not recordings:
        parser.error(f"no recording matches {options.word!r}")
    answers = sum(recording.status == 200 for recording in recordings)
    print(f"{answers:,} answers and {len(recordings) - answers:,} refusals", flush=True)
    verdicts = Verdicts()
    if "simulations" in options.only:
        trio.run(judge_simulated, recordings, verdicts)
        judge_stand_ins(recordings, verdicts)
        trio.run(judge_vertex, recordings, verdicts)
        judge_written(recordings, verdicts)
    judges = {"replay": judge_replay, "changes": judge_changes, "refusals": judge_errors, "readers": _judge_readers}
    for part, judge in judges.items():
        if part in options.only:
            with tempfile.TemporaryDirectory() as folder:
                # Under root, the embedded Postgres runs as another user.
                Path(folder).chmod(0o755)
                judge(recordings, verdicts, Path(folder))
    print(verdicts.report(options.show))
    return 1 if verdicts.failed.total() else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
