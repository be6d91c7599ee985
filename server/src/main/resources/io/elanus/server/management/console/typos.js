// Which terms of a hit the words of a keyword search have matched. The server's Tolerance and FuzzyTerm define the rules.

export const FUZZINESS = 'elanus.fuzziness';
const PREFIX = 'elanus.prefix';
const MAX_FUZZY_WORDS = 32, MAX_EDITED_LENGTH = 63;

export const propertyOf = ({properties = []}, key) => properties.find(each => each.key === key)?.value;

/** Returns the optimal string alignment distance of two arrays of code points. */
function editDistance(a, b) {
  let twoAbove, above, row = Array.from({length: b.length + 1}, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    [twoAbove, above, row] = [above, row, [i]];
    for (let j = 1; j <= b.length; j++) {
      const isSwapped = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      row[j] = Math.min(above[j] + 1, row[j - 1] + 1, above[j - 1] + (a[i - 1] === b[j - 1] ? 0 : 1), isSwapped ? twoAbove[j - 2] + 1 : Infinity);
    }
  }
  return row[b.length];
}

/** Returns the Set of those `terms` of a hit that are closest to one of `words`, each of which has its `term` and whether it `isLast`. */
export function closestTerms(collection, words, terms) {
  const fuzziness = (propertyOf(collection, FUZZINESS) ?? 'auto').toLowerCase(), completes = /^(t|1)/i.test(propertyOf(collection, PREFIX) ?? '');
  const fuzzy = new Set();
  return new Set(words.flatMap(({term, isLast}) => {
    const letters = [...term], byLength = /^\p{Nd}+$/u.test(term) ? 0 : Math.min(2, Math.floor(letters.length / 3));
    const allowed = fuzziness === 'auto' ? byLength : Number(fuzziness);
    if (allowed > 0 && fuzzy.size < MAX_FUZZY_WORDS) fuzzy.add(term);
    if (terms.has(term)) return [term];
    const completions = completes && isLast ? [...terms].filter(each => each.startsWith(term)) : [];
    if (completions.length > 0 || !fuzzy.has(term) || letters.length > MAX_EDITED_LENGTH) return completions;
    const within = edits => [...terms].filter(each => Math.abs(each.length - term.length) <= 2 * edits && editDistance(letters, [...each]) <= edits);
    const nearest = within(1);
    return nearest.length > 0 || allowed === 1 ? nearest : within(2);
  }));
}
