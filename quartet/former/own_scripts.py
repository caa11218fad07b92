"""Former names of the module that serves the site's own scripts."""

from collections.abc import Mapping


def is_for_outdated_board(real_path: str, headers: Mapping[str, str]) -> bool:
    """Whether the host refuses this request for a script because of the page's version. It refuses none."""
    return False
