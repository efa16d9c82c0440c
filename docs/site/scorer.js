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

  // A section comes before its page, the page named after the query before others, and pages for
  // users before those for contributors.
  score: ([page, , anchor, , score]) => {
    const query = new URLSearchParams(location.search).get("q").toLowerCase();
    const isNamed = !anchor && page.split("/").pop().startsWith(query);
    return score + (anchor ? 1 : 0) + (isNamed ? 3 : 0) - (page.includes("/internals/") ? 4 : 0);
  },
};
