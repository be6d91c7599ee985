/// Which rows of a column hold which terms, for `text_match` and `phrase_match`. Start at
/// [TermIndex].
@NullMarked
package io.elanus.engine.text.terms;

import org.jspecify.annotations.NullMarked;
