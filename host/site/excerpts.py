"""Pieces of the program's own source, for pages that explain it."""

import ast
import textwrap


def excerpt(source: str, name: str, start: str = "") -> str:
    """Extract the definition of `name`, such as "CLAIM" or "Elections._grants", from Python source.

    Of a text constant the text is shown, of functions and classes the code without the docstring. `start` leaves out
    what stands before the first line that begins with it.

    Raises:
        LookupError: there is no such definition, or no such line in it.
    """
    body = ast.parse(source).body
    found: ast.stmt | None = None
    for part in name.split("."):
        found = next((each for each in body if _name_of(each) == part), None)
        if found is None:
            raise LookupError(f"{name} is not defined there")
        body = getattr(found, "body", [])
    assert found is not None
    if isinstance(found, ast.Assign | ast.AnnAssign) and isinstance(found.value, ast.Constant):
        lines = str(found.value.value).strip("\n").splitlines()
    else:
        lines = source.splitlines()[found.lineno - 1 : found.end_lineno]
        if body and isinstance(body[0], ast.Expr) and isinstance(body[0].value, ast.Constant):
            docstring = body[0]
            del lines[docstring.lineno - found.lineno : (docstring.end_lineno or 0) - found.lineno + 1]
    first = next((at for at, line in enumerate(lines) if line.lstrip().startswith(start)), None)
    if first is None:
        raise LookupError(f"no line of {name} begins with {start!r}")
    return textwrap.dedent("\n".join(lines[first:])).rstrip()


def _name_of(statement: ast.stmt) -> str:
    if isinstance(statement, ast.Assign) and isinstance(statement.targets[0], ast.Name):
        return statement.targets[0].id
    if isinstance(statement, ast.AnnAssign) and isinstance(statement.target, ast.Name):
        return statement.target.id
    return str(getattr(statement, "name", ""))
