/// Texts split into terms: [Tokenizer] and its simple kinds.
@NullMarked
package io.elanus.engine.text.token;

import org.jspecify.annotations.NullMarked;
