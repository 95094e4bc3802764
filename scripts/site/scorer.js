// Replaces the ranking of Sphinx's search. ranking.py explains why, and writes the weights in RANKING.

RANKING.stopWords.forEach((word) => stopwords.add(word));

const KNOWN_STEMS = Object.keys(RANKING.pageWeights);

// People abbreviate, so a stem also finds the words that begin with it, with this share of their weight.
const COMPLETION_SHARE = 0.5;

// expand returns the stems that a stem stands for, each with the share of its weight that counts. A stem that does not
// occur in the manual stands for the words that contain it, so a part of arion_replica_stored_bytes finds that name.
function expand(stem) {
  if (!Object.hasOwn(RANKING.pageWeights, stem)) {
    return KNOWN_STEMS.filter((known) => known.includes(stem)).map((known) => [known, 1]);
  }
  const completions = KNOWN_STEMS.filter((known) => known.startsWith(stem));
  return completions.map((known) => [known, known === stem ? 1 : COMPLETION_SHARE]);
}

// scores adds up the weights of the stems, for each page or section that contains any of them.
function scores(weights, stems) {
  const totals = new Map();
  for (const stem of stems) {
    const best = new Map();
    for (const [known, share] of expand(stem)) {
      for (const [index, weight] of Object.entries(weights[known] ?? {})) {
        best.set(Number(index), Math.max(share * weight, best.get(Number(index)) ?? 0));
      }
    }
    best.forEach((weight, index) => totals.set(index, weight + (totals.get(index) ?? 0)));
  }
  return totals;
}

// Each page is listed once, with a link to its best section. Sphinx shows the last result first.
Search._performSearch = (_query, stems) => {
  const pageScores = scores(RANKING.pageWeights, stems);
  const headingScores = scores(RANKING.headingWeights, stems);
  const sectionScores = [...scores(RANKING.sectionWeights, stems)]
    .map(([index, score]) => [index, score + (headingScores.get(index) ?? 0)])
    .sort((a, b) => b[1] - a[1]);
  const results = new Map();
  for (const [index, sectionScore] of sectionScores) {
    const {page, heading, anchor} = RANKING.sections[index];
    if (results.has(page)) continue;
    const {name, title, factor} = RANKING.pages[page];
    const score = factor * (pageScores.get(page) + sectionScore);
    results.set(page, [name, anchor ? `${title} > ${heading}` : title, anchor, null, score, `${name}.md`, "text"]);
  }
  return [...results.values()].sort((a, b) => a[4] - b[4]);
};
