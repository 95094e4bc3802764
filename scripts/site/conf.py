"""Sphinx configuration for `make site`.

The pages are written to be read on GitHub. MyST parses the same CommonMark, and the hooks below add what is
missing: navigation, links to files that are not pages, and the ranking of search results.
"""

import functools
import re
import sys
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).parent))
from ranking import write_ranking  # noqa: E402

ROOT = Path(__file__).resolve().parents[2]
REPOSITORY = "https://github.com/arionkv/arion/blob/main/"
INDEX = "docs/README"

project = "Arion"
[release] = re.findall(r'^const Release = "(.*)"', (ROOT / "internal/version/version.go").read_text(), re.MULTILINE)
extensions = ["myst_parser"]
root_doc = "README"
include_patterns = ["*.md", "docs/*.md", "docs/*/*.md"]
exclude_patterns = [".*", "bin", "data", "**/node_modules"]
myst_heading_anchors = 4
smartquotes = False  # smart quotes would turn a flag's two hyphens into a dash
highlight_language = "none"
suppress_warnings = ["misc.highlighting_failure"]  # some examples are fragments

html_theme = "furo"
html_title = f"Arion {release}"
html_search_scorer = str(ROOT / "scripts/site/scorer.js")
html_static_path = ["static"]
html_css_files = ["tables.css"]
html_js_files = ["tables.js"]
html_copy_source = False
html_show_copyright = False
html_use_index = False

# The first alternative consumes code blocks and spans, so that links inside them are not matched.
LINK = re.compile(r"(?P<code>^```.*?^```|`[^`\n]*`)|\]\((?P<path>[^)#:\s]+)(?P<anchor>#[^)\s]*)?\)", re.DOTALL | re.MULTILINE)


def resolve(page: str, path: str) -> str:
    """Returns the target of a relative link as a path from the repository root, or raises an error if it is
    missing.
    """
    target = ((ROOT / page).parent / path).resolve()
    if not target.exists():
        raise FileNotFoundError(f"{page}.md links to {path}, which does not exist")
    return target.relative_to(ROOT).as_posix()


def rewrite_links(page: str, text: str, pages: frozenset[str]) -> str:
    """Points links to source files and directories at the GitHub repository."""

    def rewrite(link: re.Match[str]) -> str:
        if link["code"]:
            return link[0]
        target = resolve(page, link["path"])
        anchor = link["anchor"] or ""
        if target.endswith((".png", ".svg")) or target.removesuffix(".md") in pages:
            return link[0]
        return f"]({REPOSITORY}{target}{anchor})"

    return LINK.sub(rewrite, text)


def linked_pages(page: str, text: str) -> list[str]:
    """Returns the pages that text links to without an anchor, in order of appearance."""
    paths = (link["path"] for link in LINK.finditer(text) if link["path"] and not link["anchor"])
    targets = (resolve(page, path) for path in paths if path.endswith(".md"))
    return list(dict.fromkeys(target.removesuffix(".md") for target in targets))


@functools.cache
def navigation(pages: frozenset[str]) -> dict[str, dict[str, list[str]]]:
    """Returns the navigation menu as {page: {caption: child pages}}, following the sections of the manual's
    index.
    """
    _, *sections = (ROOT / f"{INDEX}.md").read_text().split("\n## ")
    menu = {root_doc: {"": [INDEX]}}
    listed = {root_doc, INDEX}
    for section in sections:
        entries = [page for page in linked_pages(INDEX, section) if page not in listed]
        menu[root_doc][section.partition("\n")[0]] = entries
        listed.update(entries)
    for folder in ("docs/design/", "docs/formats/"):
        menu[folder + "README"] = {"": sorted(page for page in pages - listed if page.startswith(folder))}
    return menu


@functools.cache
def summaries() -> dict[str, str]:
    """Returns what the manual's index says about each page: the text of its link, and the purpose in the same row."""
    found = {}
    for row in re.findall(r"^\|.*\|$", (ROOT / f"{INDEX}.md").read_text(), re.MULTILINE):
        last_cell = row.split("|")[-2]
        purpose = re.sub(r"\]\(.*?\)", "", last_cell) if last_cell.endswith(". ") else ""
        for text, path in re.findall(r"\[([^]]+)\]\(([^)#]+\.md)\)", row):
            found[resolve(INDEX, path).removesuffix(".md")] = text + purpose
    return found


def toctree(caption: str, entries: list[str]) -> str:
    options = ":hidden:\n" + (f":caption: {caption}\n" if caption else "")
    return "\n```{toctree}\n" + options + "\n" + "".join(f"/{entry}\n" for entry in entries) + "```\n"


def prepare_page(app: Any, page: str, source: list[str]) -> None:
    pages = frozenset(app.env.found_docs)
    menu = navigation(pages)
    source[0] = rewrite_links(page, source[0], pages)
    source[0] += "".join(toctree(caption, entries) for caption, entries in menu.get(page, {}).items())
    in_menu = any(page in entries for sections in menu.values() for entries in sections.values())
    if not in_menu:
        source[0] = f"---\norphan: true\n---\n{source[0]}"


def add_ranking(app: Any, page: str, *_: object) -> None:
    if page == "search":
        write_ranking(app, summaries())
        app.add_js_file("ranking.js")


def write_entry_page(app: Any, error: Exception | None) -> None:
    if error is None:
        redirect = f'<!DOCTYPE html><title>Arion</title><meta http-equiv="refresh" content="0; url={root_doc}.html">\n'
        (Path(app.outdir) / "index.html").write_text(redirect)


def setup(app: Any) -> None:
    app.connect("source-read", prepare_page)
    app.connect("html-page-context", add_ranking)
    app.connect("build-finished", write_entry_page)
