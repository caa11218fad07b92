"""The token bucket refills evenly up to its burst."""

from host.api import TokenBucket


def test_a_bucket_starts_full_and_never_holds_more_than_its_burst() -> None:
    bucket = TokenBucket(per_s=2, burst=3, now=100)
    for now in (100, 1000):
        assert [bucket.try_take(1, now) for _ in range(4)] == [True, True, True, False]


def test_tokens_on_credit_are_a_debt_that_time_pays() -> None:
    bucket = TokenBucket(per_s=2, burst=3, now=0)
    assert bucket.take(7, 0) == 2
    assert bucket.take(1, 1) == 1.5
    assert bucket.take(1, 3) == 0


def test_a_refusal_takes_nothing_and_says_how_long_to_wait() -> None:
    bucket = TokenBucket(per_s=2, burst=3, now=0)
    assert bucket.take_or_wait_s(2, 0) == 0
    assert bucket.take_or_wait_s(3, 0) == bucket.take_or_wait_s(3, 0) == 1
    assert bucket.take_or_wait_s(3, 1) == 0
