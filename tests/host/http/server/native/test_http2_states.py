"""What a long-lived HTTP/2 connection remembers of its closed streams."""

from host.http.server.native.http2_states import CLOSED_STREAMS_MAX, State, StreamTable


def test_only_the_newest_closed_streams_are_remembered():
    table = StreamTable()
    for number in range(1, 2 * CLOSED_STREAMS_MAX + 2, 2):
        table.highest = number
        table.close(number, State.RESET_BY_CLIENT)
    assert table.state_of(3) is State.RESET_BY_CLIENT
    # Late frames of a forgotten stream are ignored, like those of a stream that we have reset.
    assert table.state_of(1) is State.RESET_BY_US
