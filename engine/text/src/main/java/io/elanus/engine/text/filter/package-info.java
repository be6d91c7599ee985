/// Token filters, which transform, remove or add tokens after tokenization.
///
/// Start at [TokenFilter]. Filters are shared between threads and never change a token's offsets.
@NullMarked
package io.elanus.engine.text.filter;

import org.jspecify.annotations.NullMarked;
