"""The manual names only flags of `etcdctl` that Debian's version has, because that is the one most readers install."""

import re

from tests.manual.pages import pages, read

CHECKED = {
    "--cacert",
    "--cert",
    "--cluster",
    "--command-timeout",
    "--dest-cacert",
    "--dest-cert",
    "--dest-key",
    "--endpoints",
    "--key",
    "--prefix",
    "--user",
}
"""Each is in the help of etcdctl 3.4.23, from the package etcd-client of Debian 12. Look there before you add one."""


def test_flags_beside_etcdctl_are_in_debians_version() -> None:
    named = set()
    for page in pages("raft"):
        for line in read(page).replace("\\\n", " ").splitlines():
            if "etcdctl" in line:
                named.update(re.findall(r"--[a-z][a-z-]+", line))
    assert named == CHECKED
