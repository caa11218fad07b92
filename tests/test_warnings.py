"""Warnings fail a test only when our own code causes them."""

import warnings

import pytest


def warn_in(module: str) -> None:
    warnings.warn_explicit("it is deprecated", DeprecationWarning, "any.py", 1, module=module)


@pytest.mark.parametrize("module", ["host.api", "plugins.raft", "quartet.testing", "quartet_raft.core.node"])
def test_warning_of_our_own_code_is_an_error(module: str) -> None:
    with pytest.raises(DeprecationWarning):
        warn_in(module)


@pytest.mark.parametrize("module", ["openai.resources", "quart.app", "hostname"])
def test_warning_of_a_dependency_is_only_shown(module: str) -> None:
    with warnings.catch_warnings(record=True) as shown:
        warn_in(module)
    assert len(shown) == 1
