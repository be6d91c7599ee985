/// Lexical highlighting of search results.
///
/// [Highlighter] analyzes the stored value again, so it needs no offsets from an index.
@NullMarked
package io.elanus.engine.text.highlight;

import org.jspecify.annotations.NullMarked;
