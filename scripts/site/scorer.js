// Replaces the ranking of Sphinx's search. ranking.py explains why, and writes the weights in RANKING.

RANKING.stopWords.forEach((word) => stopwords.add(word));

const KNOWN_STEMS = Object.keys(RANKING.pageWeights);

// expand returns a stem that occurs in the manual. Any other stem stands for the words that contain it, so that a part
// of a name such as arion_replica_stored_bytes finds that name.
function expand(stem) {
  return Object.hasOwn(RANKING.pageWeights, stem) ? [stem] : KNOWN_STEMS.filter((known) => known.includes(stem));
}

// scores adds up the weights of the stems, for each page or section that contains any of them.
function scores(weights, stems) {
  const totals = new Map();
  for (const stem of stems) {
    const best = new Map();
    for (const [index, weight] of expand(stem).flatMap((known) => Object.entries(weights[known] ?? {}))) {
      best.set(Number(index), Math.max(weight, best.get(Number(index)) ?? 0));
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
