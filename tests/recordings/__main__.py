"""Write the named recordings again, or all of them."""

import json
import sys

import trio

from tests.recordings import recordings


def main(names: list[str]) -> None:
    known = {each.name: each for each in recordings()}
    if unknown := sorted(set(names) - set(known)):
        sys.exit(f"There is no recording {unknown[0]}. Choose from: {', '.join(known)}.")
    for name in names or known:
        text = json.dumps(trio.run(known[name].record), indent=1, ensure_ascii=False)
        known[name].file.write_text(text + "\n", encoding="utf-8")
        print(known[name].file)


if __name__ == "__main__":
    main(sys.argv[1:])
