/// Functions that fill a vector field from a field of texts: counted terms for full text search,
/// signatures that find near duplicates. Start at [TextFunctions].
@NullMarked
package io.elanus.engine.text.function;

import org.jspecify.annotations.NullMarked;
