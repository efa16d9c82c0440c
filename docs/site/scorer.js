// Ranks the hits of a search. The numbers are those of Sphinx, which needs all of them.
var Scorer = {
  objNameMatch: 11,
  objPartialMatch: 6,
  objPrio: {},
  objPrioDefault: 0,
  title: 15,
  partialTitle: 7,
  term: 5,
  partialTerm: 2,

  // A page comes first if its title has many words of the query, or its file is named after it. A
  // section comes before its page, and pages for users before those for contributors.
  score: ([page, title, anchor, , score]) => {
    const query = new URLSearchParams(location.search).get("q").toLowerCase();
    const stem = (word) => new Stemmer().stemWord(word);
    const asked = splitQuery(query).filter((word) => !stopwords.has(word)).map(stem);
    const inTitle = new Set(splitQuery(title.toLowerCase()).map(stem));
    const matches = asked.filter((word) => inTitle.has(word)).length;
    const isNamed = !anchor && page.split("/").pop().startsWith(query);
    const audience = page.includes("/internals/") ? -4 : page.includes("/guides/") ? 0.5 : 0;
    return score + 2 * matches + (anchor ? 1 : 0) + (isNamed ? 3 : 0) + audience;
  },
};
