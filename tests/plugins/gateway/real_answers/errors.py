"""Judges what the gateway makes of a recorded refusal."""

import re
from collections.abc import Iterator
from pathlib import Path

from tests.plugins.gateway.real_answers.recordings import Recording
from tests.plugins.gateway.real_answers.simulations import UNKNOWN_MODEL
from tests.plugins.gateway.real_answers.stage import PATHS, SPEAKING_ONLY, Exchange, Stage, open_stage
from tests.plugins.gateway.real_answers.verdicts import Finding, Verdicts


def judge_errors(recordings: list[Recording], verdicts: Verdicts, folder: Path) -> None:
    refused = [recording for recording in recordings if recording.status != 200]
    targets = {f"{recording.provider}/{recording.model}" for recording in refused}
    targets |= {"other/model", *SPEAKING_ONLY.values()}
    groups = {_group_of(target): [target, "simulated/echo"] for target in targets}
    # One failure that counts would open a breaker.
    with open_stage(folder, models=groups, breaker={"failures": 1}) as stage:
        for recording in refused:
            for api in PATHS:
                verdicts.add("refusals", recording, _refusal(stage, stage.play(recording, api)), api)


def _group_of(target: str) -> str:
    return re.sub(r"\W", "-", target)


def _refusal(stage: Stage, alone: Exchange) -> Iterator[Finding]:
    """The client learns the provider's reason, a standby takes over, and the target stays in use."""
    recording = stage.recording
    status = 404 if re.search(UNKNOWN_MODEL, recording.content.decode()) else recording.status
    if alone.reply.status_code != status:
        yield Finding(f"the status is {alone.reply.status_code} instead of {status}", alone.reply.text)
    if recording.answer.get("error", recording.answer)["message"] not in alone.answer["error"]["message"]:
        yield Finding("the provider's message is lost", alone.reply.text)
    in_group = stage.ask(alone.api, alone.body | {"model": _group_of(alone.body["model"])})
    if in_group.reply.headers.get("x-quartet-provider") != "simulated" or in_group.reply.is_error:
        yield Finding("the standby does not answer", in_group.reply.text)
    if in_group.sent is None and status != 429:
        yield Finding("the target is paused")
