"""The sweep: every feature at a usual size and at ten times that size, through each interface that users have.

`python -m benchmarks.sweep` runs all parts and writes `docs/reports/sweep.md`. `--help` shows how to run one part, or
another checkout's code.

It needs Linux, GNU time and Chromium.

A part is a module of `parts/`, named like its plugin. It has:

- `SIZES`: a sentence that says what the usual size is.
- `run(sweep)`: seeds `sweep.scale` times the usual size from `sweep.random`, and calls the features. See `Sweep` in
  `session.py` and `Site` in `site.py`. It runs once for each size.
- `LEFT_OUT`: for routes and commands that it does not call, a pattern of their names and the reason.
- `REASONS`: for features that break a rule of `rules.py`, a pattern of their names and the reason.

A pattern is a regular expression that matches the start of a name, such as `GET /api/x/{id}` or `quartet x list`. The
names come from the host (`features.py`). The sweep fails for a name that is neither called nor left out, for a call
that fails, and for a broken rule without a reason.
"""
