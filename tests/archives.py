"""Unpacks the project's own archives on every supported Python."""

import tarfile


def unpack(path, folder):
    with tarfile.open(path) as archive:
        # Python has no filters before 3.11.4, and Debian 12 has 3.11.2.
        archive.extraction_filter = getattr(tarfile, "data_filter", None)
        archive.extractall(folder)
