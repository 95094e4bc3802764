"""Computes the weights by which scorer.js ranks search results.

Sphinx's own search finds only pages that contain every word of a query, and ignores how rare or frequent a word is.
These weights are those of BM25. Each page is weighted as a whole and by section, so that a long page with one
relevant section is found too. Headings are also weighted on their own, which favours those that a query covers fully.
"""

import json
import math
import re
from collections import Counter, defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Any

# A word in a heading, or in the index's summary of the page, counts as this many words in the text.
HEADING_WEIGHT = 5
# The usual values of BM25's parameters: how slowly repetitions lose their effect, and how much length is penalised.
SATURATION = 1.2
LENGTH_PENALTY = 0.75
# The factor for each directory. Task pages come first, then the reference, and then everything else.
DIRECTORY_FACTORS = {"docs/start": 1.0, "docs/guides": 1.0, "docs/operating": 1.0, "docs/reference": 0.85}
OTHER_FACTOR = 0.5
# Questions often contain these words, which Sphinx's list of stop words lacks.
STOP_WORDS = {"can", "many", "may", "might", "much", "must", "shall", "will"}


def stems(text: str, language: Any) -> Counter[str]:
    words = re.findall(r"\w+", text.lower())
    return Counter(language.stem(word) for word in words if word not in language.stopwords and word not in STOP_WORDS)


def sections(node: Any) -> Iterator[Any]:
    for child in node.children:
        if child.tagname == "section":
            yield child
            yield from sections(child)


def section_stems(section: Any, summary: str, language: Any) -> Counter[str]:
    """Counts the stems of a section, without those of its subsections."""
    heading, *body = section.children
    text = " ".join(node.astext() for node in body if node.tagname != "section")
    return stems(f"{heading.astext()} {summary} " * HEADING_WEIGHT + text, language)


def bm25(texts: list[Counter[str]]) -> dict[str, dict[int, float]]:
    """Returns the weight of each stem in each text that contains it, as {stem: {index of the text: weight}}."""
    mean_length = sum(text.total() for text in texts) / len(texts)
    texts_with = Counter(stem for text in texts for stem in text)
    weights: dict[str, dict[int, float]] = defaultdict(dict)
    for index, text in enumerate(texts):
        damping = SATURATION * (1 - LENGTH_PENALTY + LENGTH_PENALTY * text.total() / mean_length)
        for stem, count in text.items():
            rarity = math.log((len(texts) + 1) / (texts_with[stem] + 0.5))
            weights[stem][index] = round(rarity * count / (count + damping), 2)
    return weights


def write_ranking(app: Any, summaries: dict[str, str]) -> None:
    language = app.builder.indexer.lang
    pages: list[dict[str, Any]] = []
    headings: list[dict[str, Any]] = []
    page_texts: list[Counter[str]] = []
    section_texts: list[Counter[str]] = []
    for name in sorted(app.env.found_docs):
        page_text: Counter[str] = Counter()
        for position, section in enumerate(sections(app.env.get_doctree(name))):
            is_top = position == 0
            text = section_stems(section, summaries.get(name, "") if is_top else "", language)
            page_text.update(text)
            section_texts.append(text)
            anchor = "" if is_top else "#" + section["ids"][0]
            headings.append({"page": len(pages), "heading": section[0].astext(), "anchor": anchor})
        factor = DIRECTORY_FACTORS.get(name.rpartition("/")[0], OTHER_FACTOR)
        pages.append({"name": name, "title": app.env.titles[name].astext(), "factor": factor})
        page_texts.append(page_text)
    ranking = {
        "stopWords": sorted(STOP_WORDS),
        "pages": pages,
        "sections": headings,
        "pageWeights": bm25(page_texts),
        "sectionWeights": bm25(section_texts),
        "headingWeights": bm25([stems(section["heading"], language) for section in headings]),
    }
    (Path(app.outdir) / "_static/ranking.js").write_text(f"const RANKING = {json.dumps(ranking, separators=(',', ':'))};\n")
