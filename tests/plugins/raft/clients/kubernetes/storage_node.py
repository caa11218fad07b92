"""Runs a group of one node for one of Kubernetes' storage tests. `on_quartet.go` starts it."""

import argparse
import sys
from pathlib import Path
from unittest import mock

from host.cli import main as quartet
from plugins.raft.process.etcd import watching
from plugins.raft.process.local import free_addresses


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("folder", type=Path)
    parser.add_argument("--progress-ms", type=int, default=1000 * watching.PROGRESS_S)
    options = parser.parse_args()
    peer, client = free_addresses(2)
    sys.argv[1:] = ["raft", "node", "--id=1", f"--peers=1={peer}", f"--http={client}"]
    sys.argv += [f"--data-dir={options.folder}/node", f"--set=data.dir={options.folder}/host"]
    # The node has no option for the time between progress notifications.
    with mock.patch.object(watching, "PROGRESS_S", options.progress_ms / 1000):
        return quartet()


if __name__ == "__main__":
    sys.exit(main())
