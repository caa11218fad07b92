"""The proof: workers die and stall at seeded moments. It then counts each job's results in the database."""

import random
import secrets
from typing import Literal

import trio
from host.api import Postgres, Proof

from quartet_job_queue.queue import Claim, Queue

JOBS = 60
WORKERS = 4
DEATHS = 8
STALLS = 8
LEASE_S = 0.2
POLL_S = 0.02
TIMEOUT_S = 20
FORGET_OLD_RUNS = "DELETE FROM job_queue.jobs WHERE queue <> '' AND added_at < now() - interval '1 hour'"

Fault = Literal["death", "stall"]


class QueueProof(Proof):
    """`results` has each job's number of results, and `faults` what happened to its first worker."""

    wrong: int
    results: list[int]
    faults: list[Fault | None]


async def prove(postgres: Postgres, seed: int, *, checks_attempt: bool) -> QueueProof:
    """Run the proof in a queue of its own, which stays for an hour as its evidence."""
    await postgres.execute(FORGET_OLD_RUNS)
    name = secrets.token_hex(8)
    queue = Queue(postgres, name, LEASE_S, checks_attempt=checks_attempt)
    ids = await queue.add([f"job {number}" for number in range(1, JOBS + 1)])
    kinds: list[Fault] = ["death"] * DEATHS
    kinds += ["stall"] * STALLS
    faults = dict(zip(random.Random(seed).sample(ids, len(kinds)), kinds, strict=True))
    with trio.move_on_after(TIMEOUT_S) as deadline:
        await _run_workers(queue, faults)
    jobs = sorted(await queue.latest(JOBS), key=lambda job: job["id"])
    results = [len(job["results"]) for job in jobs]
    twice = sum(count > 1 for count in results)
    lost = JOBS - sum(count > 0 for count in results)
    verdict: Literal["holds", "broke", "unknown"] = "broke" if twice or lost else "holds"
    if deadline.cancelled_caught and not twice:
        verdict = "unknown"
    return QueueProof(
        verdict=verdict,
        sentence=f"{DEATHS} workers died and {STALLS} stalled. Jobs lost: {lost} of {JOBS}. Finished twice: {twice}.",
        seed=seed,
        seed_note=f"Seed {seed} chose the jobs whose workers failed.",
        url=f"/job-queue/runs/{name}",
        wrong=twice + lost,
        results=results,
        faults=[faults.get(job["id"]) for job in jobs],
    )


async def _run_workers(queue: Queue, faults: dict[int, Fault]) -> None:
    """A worker that dies drops its claim. One that stalls sends its result after all others have finished."""
    stalled: list[Claim] = []

    async def work() -> None:
        while await queue.waiting():
            claim = await queue.claim()
            if claim is None:
                await trio.sleep(POLL_S)
            elif claim.attempt > 1 or claim.id not in faults:
                await queue.finish(claim.id, claim.attempt, f"done by attempt {claim.attempt}")
            elif faults[claim.id] == "stall":
                stalled.append(claim)

    async with trio.open_nursery() as nursery:
        for _ in range(WORKERS):
            nursery.start_soon(work)
    for claim in stalled:
        await queue.finish(claim.id, claim.attempt, "done late by attempt 1")
