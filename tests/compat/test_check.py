"""The check of `make lint` finds what the oldest supported browsers lack, and lets the rest through."""

import re
import shutil
import subprocess

from tests.web.kit import ROOT, TIMEOUT_S, find_node
from tests.web.node_packages import installed

TOO_NEW = {
    "global.js": ("scheduler.postTask(() => {});", "api.scheduler"),
    "class.js": ("new CloseWatcher();", "api.CloseWatcher"),
    "member_of_window.js": ("window.requestIdleCallback(() => {});", "api.Window.requestIdleCallback"),
    "static.js": ("AbortSignal.any([]);", "api.AbortSignal.any_static"),
    "builtin.js": ("Object.groupBy([], String);", "javascript.builtins.Object.groupBy"),
    "method.js": ("const seen = new Set();\nseen.union(seen);", "javascript.builtins.Set.union"),
    "iterator.js": ("new Map().values().map(String);", "javascript.builtins.Iterator.map"),
    "inherited.js": ("document.querySelector('p')?.checkVisibility();", "api.Element.checkVisibility"),
    "mixin.js": ("new OffscreenCanvas(1, 1).getContext('2d').letterSpacing = '1px';", "2D.letterSpacing"),
    "destructured.js": ("const { withResolvers } = Promise;", "javascript.builtins.Promise.withResolvers"),
    "untyped.js": ("/** @param {any} text */\nconst mend = (text) => text.isSubsetOf(text);", "Set.isSubsetOf"),
    "option.js": ("new OffscreenCanvas(1, 1).convertToBlob({ type: 'image/webp' });", "type_parameter_webp"),
    "event.js": ("document.body.addEventListener('scrollend', () => {});", "api.Element.scrollend_event"),
    "stream.js": ("for await (const part of new Blob().stream()) part;", "api.ReadableStream.@@asyncIterator"),
    "query.js": ("document.querySelector('.menu:popover-open');", "css.selectors.popover-open"),
    "guarded.js": ("navigator.vibrate?.(1);", "api.Navigator.vibrate"),
    "flag.js": ("const letters = /[a-z]/v;", "the syntax of `const letters"),
    "using.js": ("{ using file = null; }", "the syntax of `using file"),
    "await.js": ("export const one = await 1;", "top-level await"),
    "prefix.css": ("p { user-select: none; }", "css.properties.user-select"),
    "prefix_elsewhere.css": ("a { -webkit-user-select: none; } p { user-select: none; }", "user-select"),
    "property.css": ("p { field-sizing: content; }", "css.properties.field-sizing"),
    "function.css": ("p { --ink: light-dark(red, blue); }", "css.types.color.light-dark"),
    "half_replaced.css": (
        "p, a { color: light-dark(red, blue); } @supports not (color: light-dark(red, red)) { p { color: red; } }",
        "css.types.color.light-dark",
    ),
    "late_fallback.css": ("p { color: red; color: light-dark(var(--a), blue); }", "css.types.color.light-dark"),
    "selector.css": ("input:user-invalid { color: red; }", "css.selectors.user-invalid"),
    "nesting.css": ("p { a { color: red; } }", "css.selectors.nesting"),
    "at_rule.css": ("@starting-style { p { opacity: 0; } }", "css.at-rules.starting-style"),
    "attribute.html": ('<details {% if a > 1 %}name="one"{% endif %}>', "html.elements.details.name"),
}
OLD_ENOUGH = {
    "own_names.js": "const own = { union() {} };\nown.union();\nconst scheduler = [1].toSorted().at(-1);\nscheduler;",
    "table.js": "/** @param {Record<string, () => void>} commands */\nconst run = (commands) => commands.share();",
    "entry.js": "await fetch('/');\n/(?<=a)\\p{L}/u.test('');",
    "prefixed.css": "p { -webkit-user-select: none; user-select: none; } p:has(a) { height: 1dvh; }",
    "fallback.css": "p { color: red; color: light-dark(red, blue); }",
    "asked.css": "@supports (field-sizing: content) { p { field-sizing: content; } }",
    "replaced.css": (
        "p { color: light-dark(red, blue); } @supports not (color: light-dark(red, red)) { p { color: red; } }"
    ),
    "dialog.html": "{# <search> #}<dialog inert>",
}


def test_check_finds_each_new_feature_and_no_old_one(tmp_path):
    installed("@mdn/browser-compat-data")
    for folder in ("web", "examples", "tests/compat"):
        (tmp_path / folder).mkdir(parents=True)
    for settings in ("tsconfig.json", "tests/compat/tsconfig.json"):
        shutil.copy(ROOT / settings, tmp_path / settings)
    sources = OLD_ENOUGH | {name: source for name, (source, _) in TOO_NEW.items()}
    for name, source in sources.items():
        (tmp_path / "web" / name).write_text(source)

    command = [find_node(), ROOT / "tests/compat/check.js", tmp_path]
    run = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)

    assert (run.returncode, run.stderr) == (1, "")
    found = dict(re.findall(r"^web/([\w.]+):\d+: (.*) is missing", run.stdout, re.MULTILINE)[::-1])
    assert {name: found.get(name) for name, (_, feature) in TOO_NEW.items() if feature not in found.get(name, "")} == {}
    assert [name for name in OLD_ENOUGH if f"web/{name}:" in run.stdout] == []
    assert "nothing needs css.properties.cursor" in run.stdout


def test_notice_names_the_versions_of_the_manual():
    manual = (ROOT / "docs/operating/browsers.md").read_text()
    rows = re.findall(r"^\| (\w+)[\w ]* \| ([\d.]+) \|", manual, re.MULTILINE)
    notice = (ROOT / "web/old_browser.html").read_text()
    assert set(re.findall(r"(\w+) ([\d.]+)\+", notice)) == set(rows) != set()


def test_script_of_the_notice_is_es5():
    """esbuild refuses newer syntax for ES5, or rewrites it."""
    esbuild = installed("esbuild") / "bin" / "esbuild"

    def built(target):
        command = [esbuild, ROOT / "web/assets/old-browser.js", f"--target={target}"]
        return subprocess.run(command, capture_output=True, timeout=TIMEOUT_S, check=True).stdout

    assert built("es5") == built("esnext")


def test_each_frame_has_the_notice():
    frames = [path for path in (ROOT / "web").rglob("*.html") if "<!doctype" in path.read_text()]
    assert frames
    assert [path for path in frames if "{{ old_browser(" not in path.read_text()] == []


def test_browser_without_pairs_of_colours_gets_the_light_one_of_each():
    sheets = [*(ROOT / "web").rglob("*.css"), ROOT / "plugins/frontrow/sale/shop_routes.py"]
    for sheet in sheets:
        text = sheet.read_text()
        fallback = text.partition("@supports not (color: light-dark(")[2]
        for name, light in re.findall(r"(?<!\()\b([\w-]+): light-dark\(([^,]+),", text):
            assert f"{name}: {light};" in fallback, sheet
