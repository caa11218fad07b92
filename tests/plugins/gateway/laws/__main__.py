"""Check the three laws on the gateway, for many sequences of actions.

    python -m tests.plugins.gateway.laws [--sequences 100] [--seed 0]

Every fifth sequence runs on two workers. Prints each sequence that breaks a law, shrunk, and the number of comparisons.
The exit code is 1 if a law is broken.
"""

from tests.laws_command import main
from tests.plugins.gateway.laws.judge import verdict_on
from tests.plugins.gateway.laws.sequences import draw

if __name__ == "__main__":
    main(__doc__, draw, verdict_on)
