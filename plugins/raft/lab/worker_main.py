"""The program that a `Worker` starts. Nothing imports this module, so Python can run it without a warning."""

import sys

from plugins.raft.lab.worker import serve

if __name__ == "__main__":
    serve(int(sys.argv[1]))
