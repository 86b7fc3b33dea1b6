// VitePress sends these functions to the browser as text, so they cannot refer to anything outside themselves.

/** The options of the search, which runs in the browser on an index that the build writes. */
export const search = {
  provider: "local",
  options: {
    detailedView: true,
    miniSearch: {
      options: {
        // Names such as "update-order", "skep.backup" and "depends_on" are indexed whole, and by their parts.
        tokenize: (text) => text.toLowerCase().match(/[a-z0-9]+([-._][a-z0-9]+)*/g) ?? [],
        processTerm: (term) => [...new Set([term, ...term.split(/[-._]/)])],
      },
      searchOptions: {
        // People type questions, such as "how do I restore a backup".
        processTerm: (term) => (/^(an?|the|is|are|do|does|i|my|how|why|to|of|in|it|s)$/.test(term) ? null : term),
        // A short word with a typo would match too many others.
        fuzzy: (term) => (term.length > 4 ? 0.2 : false),
        prefix: (term) => term.length > 2,
        weights: { fuzzy: 0.1, prefix: 0.4 },
        boostDocument: (path) => {
          if (path.startsWith("/guides/troubleshooting")) return 2;
          // The long tables of keys contain most words.
          if (/^\/reference\/(fields|compose)\./.test(path)) return 0.3;
          // Pages for contributors and about earlier versions come after those for users.
          return /^\/(decisions|internals|CONTRIBUTING|CHANGELOG|reference\/upgrading)/.test(path) ? 0.3 : 1;
        },
      },
    },
  },
};
