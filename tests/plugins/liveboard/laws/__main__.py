"""Check the restart law on Liveboard, for many sequences of actions.

    python -m tests.plugins.liveboard.laws [--sequences 100] [--seed 0]

Every fifth sequence runs on two workers. Prints each sequence that breaks the law, shrunk, and the number of
comparisons. The exit code is 1 if the law is broken.
"""

from tests.laws_command import main
from tests.plugins.liveboard.laws.actions import draw
from tests.plugins.liveboard.laws.judge import verdict_on

if __name__ == "__main__":
    main(__doc__, draw, verdict_on)
