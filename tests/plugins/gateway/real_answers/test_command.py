"""`make test-recordings` finds its recordings, fails on a fault, and says when it could not run."""

import shutil
from pathlib import Path

import pytest

from tests.checkouts import git
from tests.not_run import COULD_NOT_RUN
from tests.plugins.gateway.real_answers import sources
from tests.plugins.gateway.real_answers.__main__ import main
from tests.plugins.gateway.real_answers.kit import commit_cassettes, exchange, write_folder


@pytest.fixture(autouse=True)
def checkout(tmp_path, monkeypatch):
    """A checkout without a source of recordings. A folder of the test stands for the public repository."""
    (tmp_path / "checkout").mkdir()
    monkeypatch.chdir(tmp_path / "checkout")
    git(".", "init", "--quiet")
    monkeypatch.delenv(sources.FOLDER_VARIABLE, raising=False)
    monkeypatch.delenv(sources.MIRROR_VARIABLE, raising=False)
    monkeypatch.setattr(sources, "REPOSITORY", (tmp_path / "public").as_uri())
    return Path.cwd()


@pytest.fixture
def folder(tmp_path):
    return tmp_path / "shared/recordings"


@pytest.fixture
def public(tmp_path, monkeypatch):
    """The repository, in which a later commit has changed the cassette."""
    pinned = commit_cassettes(tmp_path / "public", {"invented/hello": [exchange()]})
    commit_cassettes(tmp_path / "public", {"invented/hello": []})
    monkeypatch.setattr(sources, "COMMIT", pinned)
    return tmp_path / "public"


def test_without_a_source_the_command_says_that_it_could_not_run(capsys):
    assert main() == 0
    assert capsys.readouterr().out.startswith(f"{COULD_NOT_RUN}the recordings of real providers are missing")


@pytest.mark.parametrize("variable", [sources.FOLDER_VARIABLE, sources.MIRROR_VARIABLE])
def test_a_wrongly_named_source_fails(variable, tmp_path, monkeypatch):
    monkeypatch.setenv(variable, str(tmp_path / "nothing"))
    with pytest.raises(SystemExit, match="2"):
        main()


def test_the_pinned_commit_is_fetched_once_and_gives_what_a_folder_gives(checkout, public, folder):
    fetched = sources.load(checkout)
    shutil.rmtree(public)
    assert sources.load(checkout) == fetched
    shutil.rmtree(checkout / ".cache")
    write_folder(folder)
    assert sources.load(checkout) == fetched


@pytest.mark.parametrize("form", [str, Path.as_uri])
def test_a_mirror_comes_before_the_folder_beside_the_checkout(form, checkout, public, folder, monkeypatch):
    write_folder(folder, user="of the folder")
    mirror = public.rename(public.with_name("mirror"))
    monkeypatch.setenv(sources.MIRROR_VARIABLE, form(mirror))
    (recording,) = sources.load(checkout)
    assert "user" not in recording.request


def test_a_clone_finds_the_folder_beside_its_origin(folder, tmp_path):
    write_folder(folder)
    git(".", "clone", "--quiet", ".", tmp_path / "far/clone")
    assert len(sources.load(tmp_path / "far/clone")) == 1


def test_the_judges_decide_the_result(folder, capsys):
    write_folder(folder)
    assert main("--only", "replay", "simulations", "readers") == 0
    printed = capsys.readouterr().out
    assert "replayed answers: 0 of 3 wrong" in printed
    assert "bills: 0 of 3 wrong" in printed
    write_folder(folder, temperature=-1)
    assert main("--only", "simulations") == 1
