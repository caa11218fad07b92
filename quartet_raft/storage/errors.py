"""Storage errors."""

from host.api import HostError


class StorageError(HostError):
    """Root of the errors of a node's storage."""


class StorageInUse(StorageError):
    """Another process has this folder open."""


class StorageDamaged(StorageError):
    """Durable data is unreadable. The node must not start, because it may have lost state it promised."""


class StorageFailed(StorageError):
    """A write or an fsync failed. The store is poisoned; whether the last batch is durable is not known."""
