"""PDFs find a font for letters that the bundled one lacks."""

import shutil

import pytest
from fontTools.ttLib import TTFont
from fpdf import FPDF

from plugins.frontrow.texts import LANGUAGES, texts_in
from plugins.frontrow.tickets.typefaces import FOLDER, add_fonts, installed_font
from tests.needs import missing


@pytest.fixture
def font_file(tmp_path, monkeypatch):
    """A font with 山 and without 田. Fontconfig looks only in the empty folder `installed` beside it."""
    with TTFont(FOLDER / "DejaVuSans.ttf") as font:
        for table in font["cmap"].tables:
            if table.isUnicode():
                table.cmap[ord("山")] = "W"
        font.save(tmp_path / "more.ttf")
    (tmp_path / "installed").mkdir()
    (tmp_path / "fonts.conf").write_text(
        f"<fontconfig><dir>{tmp_path}/installed</dir><cachedir>{tmp_path}</cachedir></fontconfig>"
    )
    monkeypatch.setenv("FONTCONFIG_FILE", str(tmp_path / "fonts.conf"))
    installed_font.cache_clear()
    yield tmp_path / "more.ttf"
    installed_font.cache_clear()


def unprintable(text, files):
    document = FPDF()
    letters = add_fonts(document, text, files)
    # Writing the document closes its font files.
    document.output()
    return letters


def test_configured_font_fills_the_gaps(font_file):
    assert unprintable("Zoë 山田", [str(font_file)]) == {"田"}


def test_installed_font_is_found_without_configuration(font_file):
    if shutil.which("fc-list") is None:
        missing("there is no fc-list on this machine: apt-get install fontconfig")
    shutil.copy(font_file, font_file.parent / "installed")
    assert unprintable("Zoë 山田", []) == {"田"}


def test_document_parses_only_its_own_letters_and_those_of_our_sentences():
    document, printed = FPDF(), ("ticket", "invoice", "doors_", "performance_")
    add_fonts(document, "Иван", [])
    ours = "".join(text for each in LANGUAGES for name, text in texts_in(each).items() if name.startswith(printed))
    letters = [set(map(chr, font.cmap)) for font in document.fonts.values()]
    document.output()
    assert [(set(f"Иван{ours}") - each, len(each) < 400) for each in letters] == [(set(), True)] * 2
