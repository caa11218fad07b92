"""The installed packages, compared with those that the tests of this release ran with."""

import sys
from collections.abc import Iterator
from glob import glob
from importlib.metadata import Distribution, PackageNotFoundError, requires, version
from pathlib import Path

from packaging.requirements import Requirement

DISTRIBUTION = "quartet-host"
EXTRA = "tested"


def differences() -> Iterator[str]:
    """Each package whose version is another one, as in "psycopg 3.3.11 (tested with 3.3.10)"."""
    for pin in tested():
        (exactly,) = pin.specifier
        try:
            found = version(pin.name)
        except PackageNotFoundError:
            yield f"{pin.name} is missing (tested with {exactly.version})"
            continue
        if not pin.specifier.contains(found, prereleases=True):
            yield f"{pin.name} {found} (tested with {exactly.version})"


def damaged() -> Iterator[str]:
    """Each folder of metadata whose entry points cannot be read, or that has some and lacks a name or a version."""
    # `importlib.metadata.distributions` does not tell where it found a package.
    places = [Path(entry, name) for entry in dict.fromkeys(sys.path) for name in glob("*-info", root_dir=entry or ".")]
    for place in places:
        distribution = Distribution.at(place)
        try:
            if distribution.entry_points and not {"Name", "Version"} <= set(distribution.metadata):
                yield f"the metadata in {place} lack the name or the version of the package"
        except Exception as error:
            # The standard library raises whatever its parser runs into.
            yield f"the metadata in {place} cannot be read ({type(error).__name__})"


def tested() -> list[Requirement]:
    """The pins of the extra `tested` that are meant for this platform and this Python."""
    found = [Requirement(line) for line in requires(DISTRIBUTION) or ()]
    return [
        requirement
        for requirement in found
        if requirement.marker is not None
        and not requirement.marker.evaluate({"extra": ""})
        and requirement.marker.evaluate({"extra": EXTRA})
    ]
