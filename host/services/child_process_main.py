"""The program that a `ChildProcess` starts. Nothing imports this module, so Python can run it without a warning."""

import sys

from host.services.child_process import serve

if __name__ == "__main__":
    serve(int(sys.argv[1]))
