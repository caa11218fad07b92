"""The released place of `OutageLog`, which is now part of the host's API."""

from host.api import OutageLog as OutageLog
