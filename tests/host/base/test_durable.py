"""Which system call makes data durable on each platform."""

import errno
import fcntl
import os
import sys

import pytest

from host.api import sync_file, sync_folder

F_FULLFSYNC = 51


@pytest.fixture
def calls(monkeypatch) -> list[str]:
    """The names of the plain syncs that were called."""
    made: list[str] = []
    monkeypatch.setattr(os, "fsync", lambda _: made.append("fsync"))
    monkeypatch.setattr(os, "fdatasync", lambda _: made.append("fdatasync"), raising=False)
    return made


def on_macos(monkeypatch, calls: list[str], error_number: int | None) -> None:
    def control(descriptor: int, command: int) -> None:
        assert command == F_FULLFSYNC
        calls.append("F_FULLFSYNC")
        if error_number is not None:
            raise OSError(error_number, os.strerror(error_number))

    monkeypatch.setattr(sys, "platform", "darwin")
    monkeypatch.delattr(os, "fdatasync")
    monkeypatch.setattr(fcntl, "F_FULLFSYNC", F_FULLFSYNC, raising=False)
    monkeypatch.setattr(fcntl, "fcntl", control)


def test_linux_syncs_the_data_of_a_file_and_all_of_a_folder(monkeypatch, calls, tmp_path):
    monkeypatch.setattr(sys, "platform", "linux")
    sync_file(0)
    sync_folder(tmp_path)
    assert calls == ["fdatasync", "fsync"]


def test_macos_flushes_the_drive(monkeypatch, calls, tmp_path):
    on_macos(monkeypatch, calls, None)
    sync_file(0)
    sync_folder(tmp_path)
    assert calls == ["F_FULLFSYNC", "F_FULLFSYNC"]


@pytest.mark.parametrize("number", [errno.ENOTSUP, errno.EINVAL, errno.ENOTTY], ids=errno.errorcode.get)
def test_macos_uses_fsync_where_the_file_system_refuses_the_flush(monkeypatch, calls, number):
    on_macos(monkeypatch, calls, number)
    sync_file(0)
    assert calls == ["F_FULLFSYNC", "fsync"]


@pytest.mark.parametrize("number", [errno.EIO, errno.ENOSPC], ids=errno.errorcode.get)
def test_macos_raises_a_failed_flush_without_a_second_attempt(monkeypatch, calls, number):
    on_macos(monkeypatch, calls, number)
    with pytest.raises(OSError, match=os.strerror(number)):
        sync_file(0)
    assert calls == ["F_FULLFSYNC"]
