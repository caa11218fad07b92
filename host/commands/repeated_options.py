"""A parser that tells when a later option replaces the value of an earlier one.

Scripts repeat an option on purpose to override it, so a repetition is no error. The notes name the option and never
its value, which may be a token or a URL with a password.

A shared option has one value for the whole command line, whichever subcommand it follows.
"""

from argparse import Action, ArgumentParser, Namespace
from collections.abc import Iterator, Mapping, Sequence
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class _Given:
    """One use of an option. A later use with the same `target` replaces it."""

    target: str
    option: str
    value: object


@dataclass(frozen=True, slots=True)
class Parsed:
    """The arguments of a command line, and a note for each option that was ignored."""

    arguments: Namespace
    notes: list[str]


# Each subcommand has a parser and a namespace of its own, but a command line has one list of uses.
_USES: ContextVar[list[_Given]] = ContextVar("uses")
_SHARED: ContextVar[Namespace] = ContextVar("shared")


class _Store(Action):
    """Like argparse's action "store"."""

    def __call__(
        self, parser: ArgumentParser, namespace: Namespace, values: Any, option_string: str | None = None
    ) -> None:
        value = self.const if self.nargs == 0 else values
        if option_string is not None:
            _USES.get([]).append(_Given(self.dest, max(self.option_strings, key=len), value))
        setattr(namespace, self.dest, value)


class _StoreConstant(_Store):
    """Like argparse's action "store_const"."""

    def __init__(self, option_strings: Sequence[str], dest: str, const: object = None, **others: Any) -> None:
        super().__init__(option_strings, dest, nargs=0, const=const, **others)


class StoreShared(_Store):
    """The action of a shared option. With `nargs=0`, it stores `const`."""

    def __call__(
        self, parser: ArgumentParser, namespace: Namespace, values: Any, option_string: str | None = None
    ) -> None:
        super().__call__(parser, _SHARED.get(namespace), values, option_string)


class AppendSetting(Action):
    """The action of a shared option that collects `KEY=VALUE` items, of which the last one for each key counts."""

    def __call__(
        self, parser: ArgumentParser, namespace: Namespace, values: Any, option_string: str | None = None
    ) -> None:
        key, _, value = values.partition("=")
        # Tables are merged.
        if not value.lstrip().startswith("{"):
            option = f"{self.option_strings[0]} {key.strip()}"
            _USES.get([]).append(_Given(option, option, value))
        shared = _SHARED.get(namespace)
        setattr(shared, self.dest, [*getattr(shared, self.dest, ()), values])


class NotingParser(ArgumentParser):
    """An `ArgumentParser` whose options, and those of its subcommands, record their uses for `parse_noting`."""

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self.register("action", None, _Store)
        self.register("action", "store", _Store)
        self.register("action", "store_const", _StoreConstant)
        self._subcommands: Mapping[str, ArgumentParser] = {}

    def add_subparsers(self, **options: Any) -> Any:
        """Like argparse's, and remembers the subcommands for `with_subcommands`."""
        subcommands = super().add_subparsers(**options)
        self._subcommands = subcommands.choices
        return subcommands

    def with_subcommands(self) -> Iterator[ArgumentParser]:
        """This parser, and those of its subcommands at any depth."""
        yield self
        for parser in self._subcommands.values():
            if isinstance(parser, NotingParser):
                yield from parser.with_subcommands()
            else:
                yield parser


def parse_noting(parser: ArgumentParser, words: Sequence[str]) -> Parsed:
    """Parse a command line. A usage error raises SystemExit(2)."""
    uses: list[_Given] = []
    shared = Namespace()
    uses_token = _USES.set(uses)
    shared_token = _SHARED.set(shared)
    try:
        arguments = parser.parse_args(words)
    finally:
        _USES.reset(uses_token)
        _SHARED.reset(shared_token)
    notes = []
    # A command that reads a shared option has a default for it.
    if any(target not in arguments for target in vars(shared)):
        notes.append("note: this command reads no configuration, so it ignores --config, --set and --safe-mode.")
    vars(arguments).update(vars(shared))
    last_uses = {use.target: use for use in uses}
    for use in uses:
        last = last_uses[use.target]
        if use.value is last.value or use.value == last.value:
            continue
        if use.option == last.option:
            notes.append(f"note: {use.option} is given more than once. Its last value counts, and the rest is ignored.")
        else:
            notes.append(f"note: {use.option} is ignored, because the later option {last.option} replaces it.")
    return Parsed(arguments, list(dict.fromkeys(notes)))
