/// The [Token] and [Tokenizer] abstractions and the general-purpose tokenizers.
///
/// Tokenizers are thread-safe. Offsets are in UTF-16 code units of the original text.
@NullMarked
package io.elanus.engine.text.token;

import org.jspecify.annotations.NullMarked;
