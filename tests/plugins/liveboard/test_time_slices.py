"""Long work on the event loop lets others run in between."""

import trio

from plugins.liveboard.time_slices import TimeSlices


async def test_others_run_between_the_parts_of_long_work() -> None:
    slices, done = TimeSlices(turn_s=0), []

    async def work(name: str) -> None:
        for _ in range(3):
            await slices.take()
            done.append(name)

    async def others() -> None:
        for _ in range(20):
            done.append("|")
            await trio.lowlevel.checkpoint()

    async with trio.open_nursery() as nursery:
        for each in (others, lambda: work("a"), lambda: work("b"), lambda: work("c")):
            nursery.start_soon(each)
    rounds = "".join(done).split("|")
    assert max(map(len, rounds)) <= 2, "a round of the loop has one part, and the next round may begin with another"


async def test_who_has_time_left_goes_on_at_once() -> None:
    slices = TimeSlices(turn_s=3600)
    await slices.take()
    with trio.CancelScope() as scope:
        scope.cancel()
        await slices.take()
    assert not scope.cancelled_caught, "it did not even look up"


async def test_all_tasks_of_a_visitor_have_one_place_in_the_line() -> None:
    slices, done = TimeSlices(turn_s=0), []

    async def work(visitor: str) -> None:
        await slices.take(visitor)
        done.append(visitor)

    async with trio.open_nursery() as nursery:
        for _ in range(100):
            nursery.start_soon(work, "eager")
        await trio.lowlevel.checkpoint()
        await trio.lowlevel.checkpoint()
        await work("other")
    assert done.index("other") < 10
