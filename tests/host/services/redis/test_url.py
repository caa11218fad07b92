import pytest

from host.base.errors import HostError
from host.base.redaction import redact_text
from host.config.loading import load_settings
from host.services.redis.url import RedisAddress, parse_redis_url


@pytest.mark.parametrize(
    ("url", "address"),
    [
        ("unix:///run/redis.sock?db=3", RedisAddress(path="/run/redis.sock", db=3)),
        ("unix:///a%20b/r.sock", RedisAddress(path="/a b/r.sock")),
        ("unix:///r.sock?password=p%40ss&username=u", RedisAddress(path="/r.sock", username="u", password="p@ss")),
        ("redis://localhost", RedisAddress(host="localhost")),
        ("redis://:s%3Acret@10.0.0.1:7000/2", RedisAddress(host="10.0.0.1", port=7000, db=2, password="s:cret")),
        ("redis://user:pw@h?db=1", RedisAddress(host="h", db=1, username="user", password="pw")),
        ("redis://[::1]:6380/0", RedisAddress(host="::1", port=6380)),
        ("rediss://h/4?ssl_ca_certs=/ca.pem", RedisAddress(host="h", db=4, uses_tls=True, ca_certs="/ca.pem")),
        ("rediss://h?ssl_cert_reqs=none", RedisAddress(host="h", uses_tls=True, verifies_peer=False)),
    ],
)
def test_url_gives_address(url, address):
    assert parse_redis_url(url) == address


@pytest.mark.parametrize(
    ("url", "message"),
    [
        ("http://h", "not 'http'"),
        ("localhost:6379", "starts with"),
        ("redis://h/two", "'two'"),
        ("redis://h:70000", "port"),
        ("unix://?db=1", "path of the socket"),
        ("redis://h?timeout=3", "'timeout'"),
        ("rediss://h?ssl_cert_reqs=optional", "ssl_cert_reqs"),
    ],
)
def test_url_that_cannot_be_used_is_refused(url, message):
    with pytest.raises(HostError, match=message):
        parse_redis_url(url)


def test_address_shown_has_no_password():
    address = parse_redis_url("redis://user:hunter2@h:1/0")

    assert "hunter2" not in str(address) + repr(address)
    assert str(address) == "redis://h:1/0"
    assert str(parse_redis_url("redis://[::1]")) == "redis://[::1]:6379/0"


def test_sentinels_and_data_servers_each_get_their_own_credentials():
    url = "rediss+sentinel://u:p%40@[::1],s2:7,[::2]:8/my%20main/3?sentinel_username=su&sentinel_password=sp"
    address = parse_redis_url(url)

    assert str(address) == "rediss+sentinel://[::1]:26379,s2:7,[::2]:8/my%20main/3"
    assert address.each_host()[1] == RedisAddress(host="s2", port=7, username="su", password="sp", uses_tls=True)
    assert address.at("d", 1) == RedisAddress(host="d", port=1, db=3, username="u", password="p@", uses_tls=True)
    assert load_settings(None, {"QUARTET__REDIS__URL": url}).redis.url.reveal() == url


def test_seeds_share_their_credentials():
    seeds = parse_redis_url("redis://:p,w@a:1,b").each_host()

    assert seeds == (RedisAddress(host="a", port=1, password="p,w"), RedisAddress(host="b", password="p,w"))


@pytest.mark.parametrize(
    ("url", "message"),
    [
        ("redis+sentinel://s", "name of the primary"),
        ("redis+sentinel://s/main/x", "'x'"),
        ("redis+sentinel://s/main?sentinel_username=u", "also needs sentinel_password"),
        ("redis://h?sentinel_password=p", "'sentinel_password'"),
        ("redis://a,,b", "empty entry"),
        ("redis://a:1,b:x", "port"),
        ("redis://[::1,b", "IPv6"),
        ("redis://h/" + "9" * 5000, "database"),
    ],
    ids=lambda text: text[:50],
)
def test_url_with_several_hosts_or_sentinels_that_cannot_be_used_is_refused(url, message):
    with pytest.raises(HostError, match=message):
        parse_redis_url(url)


@pytest.mark.parametrize("middle", ["", "@", "/", "?", "#", "&", ":", ",", "[", "%40", "\u2100"])
@pytest.mark.parametrize(
    "pattern",
    [
        "redis://u:{}@a:1,[::1]:2/0",
        "redis://:12{}@a",
        "redis://a?password={}",
        "redis+sentinel://s1,s2/main?sentinel_password={}",
        "redis+sentinel://:{0}@s1:1,s2:2/main?sentinel_username=a@b&sentinel_password={0}&db=1",
        "rediss+sentinel://[::1]:1,s2:2/main?sentinel_password={}&ssl_cert_reqs=none",
    ],
)
def test_no_part_of_a_password_is_shown_even_if_it_was_not_escaped(pattern, middle):
    url = pattern.format(f"hunter{middle}gatherer")
    try:
        address = parse_redis_url(url)
        shown = f"{address} {address!r} {address.each_host()}"
    except HostError as error:
        shown = f"{error} {error.__cause__}"
    shown += redact_text(f"at {url} now") + repr(load_settings(None, {"QUARTET__REDIS__URL": url}).redis)

    assert "hunter" not in shown
    assert "gatherer" not in shown
