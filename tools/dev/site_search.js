// tools/dev/site appends this to the search worker of MkDocs, whose function `search` it wraps.
// Lunr reads a dash or a colon as its own syntax, and ignores common words such as the "all" of "--all".
// So Lunr gets only the words, and the sections that contain the query literally come first.
/* global search:writable, documents */
const searchWords = search;

search = (query) => {
  const words = query.replace(/\W+/g, " ").trim();
  const ranked = (words && searchWords(words)) || [];
  const escaped = query.trim().replace(/[^\w\s]/g, "\\$&");
  const literal = new RegExp(`(?<![\\w-])${escaped.replace(/\s+/g, "\\s+")}(?![\\w-])`, "i");
  const all = [...ranked, ...Object.values(documents)];
  const having = (field) => all.filter((section) => literal.test(section[field]));
  // An option's first result is a man page that defines it.
  const definition = having("text")
    .filter((section) => /^\s*-/.test(query) && section.location.startsWith("man/"))
    .slice(0, 1);
  const bestOfPage = new Map();
  for (const section of [...definition, ...having("title"), ...having("text"), ...ranked]) {
    const page = section.location.split("#")[0];
    const from = Math.max(0, section.text.lastIndexOf(" ", section.text.search(literal) - 60));
    const title =
      section.page === section.title ? section.title : `${section.page}: ${section.title}`;
    if (!bestOfPage.has(page))
      bestOfPage.set(page, { ...section, title, summary: section.text.slice(from, from + 200) });
  }
  return [...bestOfPage.values()];
};
