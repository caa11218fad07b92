"""Small git repositories for the tests of CI's own tools."""

import os
import subprocess

from tests.needs import needed


def git(folder, *arguments, **variables):
    needed("git", "apt install git")
    command = ["git", "-c", "user.name=Test", "-c", "user.email=test@example.org", *arguments]
    return subprocess.check_output(command, cwd=folder, env=os.environ | variables, text=True).strip()


def commit(folder, files, *, hour=0):
    """Write the files and commit them. The first call makes the repository."""
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    git(folder, "init", "--quiet", "--initial-branch", "main")
    git(folder, "add", ".")
    git(folder, "commit", "--quiet", "--message", "Change", GIT_COMMITTER_DATE=f"2020-01-01T{hour:02}:00:00Z")
    return git(folder, "rev-parse", "HEAD")
