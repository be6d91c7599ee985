/// Safe handling of client-supplied regular expressions in filters and analyzers.
///
/// All such expressions must be compiled through [Regex], which bounds their size and makes
/// matching cancellable.
@NullMarked
package io.elanus.engine.text.regex;

import org.jspecify.annotations.NullMarked;
