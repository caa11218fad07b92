"""Says where the manual's prepared index lies."""

import hashlib
from pathlib import Path

from host.site.manual.places import Places


def prepared_path(places: Places) -> str:
    """The path of the index's file. It changes with the pages and with this package's code, so no index is stale."""
    digest = hashlib.sha256()
    for path in places.pages.values():
        digest.update(path.encode())
        digest.update((places.root / path).read_bytes())
    for module in sorted(Path(__file__).parent.glob("*.py")):
        # The wheel's build rewrites imports.
        digest.update(module.read_bytes().replace(b"from quartet.", b"from "))
    return f".cache/manual/{digest.hexdigest()[:16]}.sqlite"
