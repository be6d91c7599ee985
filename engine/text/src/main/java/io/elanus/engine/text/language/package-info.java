/// Language detection for the `language_identifier` tokenizer.
///
/// The entry point is [LanguageIdentifier]. Detection is deterministic, so a value always gets the
/// same analyzer.
@NullMarked
package io.elanus.engine.text.language;

import org.jspecify.annotations.NullMarked;
