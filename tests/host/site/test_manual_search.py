"""The manual's search finds keys, commands, error codes and the answers to newcomers' questions."""

import re
import tomllib
from pathlib import Path

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from host.commands import HELP
from host.site.manual.library import Library
from tests.examples import examples
from tests.host.config.regenerate import key_table

ROOT = Path(__file__).parents[3]

# A model that had not seen the manual wrote these questions.
QUESTIONS = {
    "How do I install it and start it for the first time?": "operating/install#start-the-host-for-the-first-time",
    "forgot admin password": "operating/security#forgotten-or-leaked-admin-token",
    "set up https": "operating/proxies",
    "How do I get everything back from last night's backup?": "operating/backups",
    "How much RAM do I need": "operating/workers#ram-and-disk-space",
    "start on boot": "operating/install#systemd",
    "How do I draw the rows and seats of our hall?": "frontrow/office#draw-a-seat-plan",
    "What do I need so that customers can pay by card?": "frontrow/selling-tickets",
    "child and senior prices": "frontrow/office#reduced-prices",
    "sell tickets for cash": "frontrow/office#the-desk",
    "How do I keep some seats back for guests?": "frontrow/office#keep-seats-back",
    "connect with etcdctl": "raft/etcd#examples-with-etcdctl-and-curl",
    "no leader elected": "raft/errors#row.no-leader",
    "Can I try out a network split in the browser?": "raft/guide",
    "How do I invite my students to a board?": "liveboard/class",
    "add sticky notes": "liveboard/guide",
    "How do I point my existing OpenAI app at the gateway?": "gateway/guide",
    "turn off cache": "gateway/cache",
    "Why am I getting a 429 too many requests error?": "operating/errors#row.429",
    "install a plugin": "operating/configuration#install-a-plugin",
    "test my plugin": "plugins/testing",
}


@pytest.fixture(scope="module")
def library():
    return Library(ROOT)


def best(library, question, count=3):
    return library.search(question).results[:count]


def plain(result):
    return f"{result.heading} {result.excerpt.striptags()}"


@pytest.mark.parametrize(("question", "place"), QUESTIONS.items())
def test_answer_to_a_newcomers_question_is_among_the_first_three(library, question, place):
    urls = [result.url.removeprefix("/-/manual/") for result in best(library, question)]
    assert any(url.startswith(place) for url in urls), urls


def test_every_key_comes_first_under_its_whole_name(library):
    sections = re.findall(r"^## [^\n]*`\[([\w.]+)\]`\n(.*?)(?=^## |\Z)", key_table(), re.MULTILINE | re.DOTALL)
    assert len(sections) > 30
    for section, text in sections:
        for key in re.findall(r"^\| `(\w+)` \|", text, re.MULTILINE):
            (result,) = best(library, f"{section}.{key}", 1)
            assert key in plain(result), (section, key)
            assert "#row." in result.url, (section, key)


@pytest.mark.parametrize("spelling", ["QUARTET__SERVER__PORT", "[server] port", "`server.port`", " Server.Port "])
def test_key_is_found_in_each_spelling(library, spelling):
    assert best(library, spelling)[0].url == "/-/manual/operating/configuration-keys#row.port"


def test_every_command_is_found(library):
    commands = list(HELP)
    for file in ROOT.glob("plugins/*/help.toml"):
        commands += [f"{file.parent.name} {name}" for name in tomllib.loads(file.read_text())["commands"]]
    missed = [
        command
        for command in commands
        if not any(command.split()[-1] in plain(result) for result in best(library, f"quartet {command}"))
    ]
    assert missed == []


def test_section_that_explains_a_command_comes_before_sections_that_mention_it(library):
    assert best(library, "quartet doctor")[0].url == "/-/manual/operating/command-line#quartet-doctor"


@pytest.mark.parametrize("code", ["insufficient_quota", "model_not_allowed", "no-leader", "sign-in-needed"])
def test_error_code_comes_first_with_its_row(library, code):
    assert f"#row.{code}" in best(library, code)[0].url


def test_option_is_not_taken_for_a_word(library):
    assert all("--set" in plain(result) for result in best(library, "--set"))


def test_beginning_of_a_word_finds_the_word(library):
    assert best(library, "kuberne")[0].url.startswith("/-/manual/raft/kubernetes")


def test_unknown_word_alone_finds_nothing(library):
    answer = library.search("xyzzy")
    assert answer.results == []
    assert answer.unknown_words == ["xyzzy"]


@settings(max_examples=examples(300))
@given(question=st.text(alphabet=st.sampled_from("\"'*^:()-+{}\0\x02 aNORTé票_.") | st.characters(codec="utf-8")))
@example(question='port" OR "')
@example(question="text : NEAR(a b)")
def test_no_question_is_read_as_the_indexs_syntax(library, question):
    for result in library.search(question).results:
        assert re.findall(r"<(?!/?mark>)", result.excerpt) == []
