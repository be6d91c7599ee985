/// Safe handling of client-supplied regular expressions in filters and analyzers.
///
/// All such expressions must be compiled through [Regex] or [TermPattern], which bound their size
/// and make matching cancellable.
@NullMarked
package io.elanus.engine.text.regex;

import org.jspecify.annotations.NullMarked;
