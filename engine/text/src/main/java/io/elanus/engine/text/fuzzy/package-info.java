/// Finds the terms that a misspelled or incomplete word stands for.
///
/// [Tolerance] analyzes a query into [FuzzyTerm]s. Whether one matches a term depends on these two
/// alone, so a search, a filter and a highlighter agree without sharing any state. Indexes store
/// only hashes, so a [TermDictionary] supplies the terms to look up in them.
@NullMarked
package io.elanus.engine.text.fuzzy;

import org.jspecify.annotations.NullMarked;
