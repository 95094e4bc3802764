// Ranks search results. Sphinx's default scorer gives all pages with a matching heading the same score, and then
// sorts them alphabetically, so the design notes would come first.

// The bonus for each directory. Task pages come first, then the reference, and then everything else.
const DIRECTORY_BONUS = {start: 12, guides: 12, operating: 12, reference: 6};
const OTHER_PAGE_BONUS = -20;

// The bonus if all words of the query occur in a page's title, or in its summary. Partial matches get a part of it.
const TITLE_BONUS = 15;
const SUMMARY_BONUS = 15;

function stemsOf(text) {
  const stemmer = new Stemmer();
  const words = splitQuery(text.toLowerCase()).filter((word) => !stopwords.has(word));
  return words.map((word) => stemmer.stemWord(word));
}

// matchedFraction returns the fraction of the query's words that occur in text.
function matchedFraction(text) {
  const query = stemsOf(new URLSearchParams(window.location.search).get("q") ?? "");
  const stems = new Set(stemsOf(text));
  return query.filter((stem) => stems.has(stem)).length / Math.max(query.length, 1);
}

// Sphinx uses this variable instead of its own.
var Scorer = {
  score: ([page, title, , , score]) =>
    score +
    (DIRECTORY_BONUS[page.split("/")[1]] ?? OTHER_PAGE_BONUS) +
    TITLE_BONUS * matchedFraction(title) +
    SUMMARY_BONUS * matchedFraction(PAGE_SUMMARIES[page] ?? ""), // conf.py defines PAGE_SUMMARIES

  // The scores for a word in a heading and in the text, from which Sphinx computes the initial score.
  title: 8,
  partialTitle: 4,
  term: 5,
  partialTerm: 2,
};
