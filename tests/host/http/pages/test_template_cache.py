"""The cache spares a compilation, and never changes what a template renders."""

import pytest
from jinja2 import DictLoader, Environment

from host.api import TemplateCache


class Counting(Environment):
    compiled = 0

    def compile(self, *args, **kwargs):
        self.compiled += 1
        return super().compile(*args, **kwargs)


def render(source="{{ text }}", **options):
    environment = Counting(loader=DictLoader({"page": source}), bytecode_cache=TemplateCache(), **options)
    return environment.get_template("page").render(text="<"), environment.compiled


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    return tmp_path / "quartet-templates"


def test_a_template_is_compiled_again_only_after_a_change_of_source_or_options():
    assert [render(), render()] == [("<", 1), ("<", 0)]
    assert render(autoescape=True) == ("&lt;", 1)
    assert render("{{ text }}!") == ("<!", 1)


def test_a_folder_that_cannot_be_made_costs_only_the_compilation(folder):
    folder.touch()
    assert [render(), render()] == [("<", 1)] * 2


def test_a_file_that_is_cut_short_is_ignored(folder):
    render()
    (file,) = folder.iterdir()
    whole = file.read_bytes()
    for size in range(0, 120, 3):
        file.write_bytes(whole[:size])
        assert render() == ("<", 1)


def test_a_folder_that_others_can_write_is_not_read(folder):
    render()
    folder.chmod(0o777)
    assert render() == ("<", 1)


def test_a_user_without_a_home_folder_gets_pages(monkeypatch):
    monkeypatch.delenv("XDG_CACHE_HOME")
    monkeypatch.delenv("HOME", raising=False)
    monkeypatch.setattr("pwd.getpwuid", {}.__getitem__)
    assert [render(), render()] == [("<", 1)] * 2
