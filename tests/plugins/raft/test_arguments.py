"""The library's documented arguments in the forms that people write, and the errors for wrong ones."""

import math
import ssl
from contextlib import ExitStack
from datetime import timedelta
from functools import partial

import pytest
import trustme

from host.api import HostError
from plugins.raft.process.local import free_addresses
from quartet_raft import NotTaken, Settings, open_blocking_replica
from quartet_raft.arguments import options_of
from tests.plugins.raft.test_other_loops import ALONE, QUICK, Counter


def opened(folder, **changes):
    arguments = {"number": 1, "peers": ALONE, "data_dir": folder, "machine": Counter(), "settings": QUICK}
    return open_blocking_replica(**arguments | changes)


def test_two_nodes_that_write_each_option_differently_form_one_group(tmp_path):
    one, two = free_addresses(2)
    authority = trustme.CA()
    tls = {"tls_server": ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), "tls_client": ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)}
    for context in tls.values():
        authority.issue_cert(one.host).configure_cert(context)
        authority.configure_trust(context)
        context.verify_mode = ssl.CERT_REQUIRED
    floats = {name: float(value) for name, value in Settings()._asdict().items() if type(value) is int}
    shared = tls | {"group": "Zähler", "settings": Settings(**floats | {"election_timeout_us": 5e5})}
    as_text = {"listen": str(one), "secret": "geheim ü", "snapshot_every": 2, "snapshot_bytes": 1e6, "joins": False}
    as_values = {"listen": tuple(two), "secret": "geheim ü".encode(), "snapshot_every": 1e3, "joins": True}
    with opened(str(tmp_path / "a b" / "1"), peers={1: f" {one}"}, **shared, **as_text) as first:
        first.propose(b"7", 60)
        with opened(tmp_path / "2", number=2, peers={1: list(one), 2: two}, **shared, **as_values) as second:
            first.add_member(2, tuple(two))
            assert second.propose(bytearray(b"1"), math.inf) == b"8"
            assert second.propose(command=memoryview(b"1"), timeout_s=60.0) == b"9"
            assert second.read(query=b"", timeout_s=math.inf) == b"9"


def test_node_beyond_loopback_takes_a_secret_certificates_or_insecure(tmp_path):
    tls = {"tls_server": ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), "tls_client": ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)}
    options = partial(options_of, 1, {1: "raft.invalid:7201"}, tmp_path)
    with pytest.raises(ValueError, match="anybody who reaches"):
        options(dict(tls))
    tls["tls_server"].verify_mode = ssl.CERT_REQUIRED
    for protection in (tls, {"secret": "s" * 16}, {"insecure": True}, {"listen": "localhost:7201"}):
        assert options(protection).id == 1


@pytest.mark.parametrize(
    ("wrong", "words"),
    [
        ({"number": "1"}, "number must be an int, not str"),
        ({"number": 0}, "from 1 to"),
        ({"peers": ["127.0.0.1:0"]}, "peers must be a dict such as"),
        ({"peers": {"1": "127.0.0.1:0"}}, "a key of peers must be an int"),
        ({"peers": {1: "http://127.0.0.1:0"}}, "peers[1]: 'http://127.0.0.1:0' is not an address"),
        ({"peers": {1: "127.0.0.1"}}, "write host:port"),
        ({"peers": {1: ("127.0.0.1", 70_000)}}, "is not an address"),
        ({"peers": {1: 7201}}, 'peers[1] must be "host:port"'),
        ({"peers": {1: "127.0.0.1:7201", 2: "127.0.0.1:7201"}}, "twice"),
        ({"data_dir": None}, "data_dir must be"),
        ({"data_dir": __file__}, __file__),
        ({"machine": Counter}, "write Counter()"),
        ({"listen": 7201}, "listen must be"),
        ({"listen": ":7201"}, "listen: ':7201' is not an address"),
        ({"listen": "0.0.0.0:7201"}, "anybody who reaches 0.0.0.0:7201"),
        ({"peers": {1: "raft.invalid:7201"}, "secret": "short"}, "upgrades#raft-nodes"),
        ({"insecure": "no"}, "insecure must be True or False"),
        ({"secret": None}, "secret must be bytes or a str"),
        ({"tls_server": "node.pem"}, "tls_server must be an ssl.SSLContext"),
        ({"tls_client": True}, "tls_client must be an ssl.SSLContext"),
        ({"tls_server": ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)}, "CLIENT_AUTH"),
        ({"tls_client": ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)}, "SERVER_AUTH"),
        ({"tls_server": ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)}, "give both or neither"),
        ({"tls_client": ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)}, "give both or neither"),
        ({"listen": 0}, "listen must be"),
        ({"snapshot_every": math.nan}, "snapshot_every must be a number, not nan"),
        ({"group": 7}, "group must be a str"),
        ({"joins": "false"}, "joins must be True or False"),
        ({"join": True}, "there is no option 'join'. Known: "),
        ({"heartbeat_us": 1}, "Write settings=Settings(heartbeat_us=...)"),
        ({"snapshot_every": "100"}, "snapshot_every must be a number"),
        ({"snapshot_bytes": 0}, "snapshot_bytes must be at least 1"),
        ({"settings": {"heartbeat_us": 1}}, "settings must be a quartet_raft.Settings"),
        ({"settings": Settings(election_timeout_us=0.3)}, "election_timeout_us must be at least 1"),
        ({"settings": Settings(election_timeout_us=math.inf)}, "election_timeout_us must be finite"),
        *(({"settings": Settings(**{name: "0"})}, f"{name} must be") for name in Settings._fields),
    ],
    ids=lambda value: next(iter(value)) if isinstance(value, dict) else "",
)
def test_wrong_argument_is_named_before_the_node_starts(tmp_path, wrong, words):
    with ExitStack() as stack, pytest.raises((TypeError, ValueError, HostError)) as raised:
        stack.enter_context(opened(tmp_path / "data", **wrong))
    assert words in str(raised.value)
    assert not (tmp_path / "data").exists()


def test_wrong_argument_of_a_call_is_named_and_changes_nothing(tmp_path):
    with opened(tmp_path) as replica:
        for call, arguments, words in (
            (replica.propose, ("1",), "command must be bytes, not str"),
            (replica.propose, (1,), "command must be bytes, not int"),
            (replica.propose, (b"1", None), "timeout_s must be"),
            (replica.propose, (b"1", math.nan), "timeout_s must be"),
            (replica.read, (b"", timedelta(seconds=1)), "timeout_s must be"),
            (replica.add_member, ("2", "127.0.0.1:0"), "number must be an int"),
            (replica.add_member, (2, "127.0.0.1"), "is not an address"),
            (replica.remove_member, (-1,), "from 1 to"),
        ):
            with pytest.raises((TypeError, ValueError), match=words):
                call(*arguments)
        with pytest.raises(NotTaken):
            replica.read(b"", -1)
        assert replica.read(b"", 60) == b"0"


def test_option_without_an_effect_in_a_program_gets_a_warning(tmp_path, caplog):
    with opened(tmp_path, listen=None, http=None):
        assert "is ignored" not in caplog.text
    settings = QUICK._replace(lease_reads=True, clock_drift_permille=5)
    with opened(tmp_path, http="127.0.0.1:0", http_url="http://a.example", timeout_s=1, settings=settings):
        for name in ("http", "http_url", "timeout_s", "lease_reads", "clock_drift_permille"):
            assert f"{name} is ignored" in caplog.text


def test_empty_secret_and_a_short_one_get_a_warning(tmp_path, caplog):
    for empty in ("", b""):
        caplog.clear()
        with opened(tmp_path, secret=empty):
            assert "secret is empty and is ignored" in caplog.text
    for secret, is_weak in (("x" * 16, False), ("x", True)):
        with opened(tmp_path, secret=secret):
            assert ("easy to guess" in caplog.text) == is_weak
