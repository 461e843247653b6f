// VitePress sends the text of `processTerm` and of each search option to the browser, so they can
// use no outer name. That also rules out a stemming library.

export const searchOptions = {
  boostDocument,
  // `titles` are the headings above a section, which name its page's subject.
  boost: { title: 4, titles: 2, text: 2 },
  // A lower `b` than the default keeps short sections from winning only because they are short.
  bm25: { k: 1.2, b: 0.4, d: 0.5 },
  // Nearly every section says "message", so the other words of a question matter more.
  boostTerm: (term: string) => (/^(messag|spanmq)$/.test(term) ? 0.3 : 1),
  // Allows one typing mistake in a long term. In a short term, one changed letter is another word.
  fuzzy: (term: string) => (term.length > 5 ? 1 : 0),
};

/** Turns a word of a page or a query into its search terms. Only a page's word has a `field`. */
export function processTerm(word: string, field?: string): string[] {
  const stopWords =
    " a about am an and any are as at be been but by can could did do does doesn don for from " +
    "get goes had happens has have how i if in into is isn it its many me much my no not of " +
    "on or our s should so t than that the their them then there these they this to want was " +
    "we were what when where which while who will with would you your ";
  // A search for "redelivery policy" also finds `redeliveryPolicy`.
  const parts = field ? word.split(/(?<=[a-z])(?=[A-Z][a-z])/) : [];
  return [...new Set([word, ...parts])]
    .map((term) => term.toLowerCase())
    .filter((term) => term !== "" && !stopWords.includes(` ${term} `))
    .map((term) =>
      // Only removes endings. The results can then highlight the term in each form of the word.
      term
        .replace(/(?<=..[^su])s$/, "")
        .replace(/(?<=...)(ing|(?<!e)ed|ment)$/, "")
        .replace(/(?<=...)(ie|e|(?<![aeo])[iy])$/, "")
        .replace(/(?<=..([b-df-hj-rt-z]))\1$/, ""),
    );
}

/** Weighs a section by its page, so that the manuals come before the rest of the site. */
function boostDocument(id: string, term: string): number {
  const [, page = ""] = /.*\/docs\/([^#]*)/.exec(id) ?? [];
  if (/activemq|amqp|bridge|differences|gateway|jms|openwire|stomp|walkthrough/.test(page))
    return page.startsWith("design/") ? 0.2 : 0.6;
  if (/^(concepts|guides\/|operations\/(?!upgrading))/.test(page)) return 1;
  if (/^(reference|operations)\//.test(page)) return 0.8;
  // In the API reference, the section that declares a name ranks above those that only use it.
  return id.includes(`#${term}`) ? 0.3 : 0.2;
}

/** The front page and the index only lead to other pages, so the search omits them. */
export function isSearchable(path: string): boolean {
  return !/^(docs\/)?index\.md$/.test(path);
}
