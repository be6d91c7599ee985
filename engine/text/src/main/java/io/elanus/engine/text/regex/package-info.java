/// Regular expressions from clients, for filters and analyzers. [Regex] is the only way to compile
/// one.
@NullMarked
package io.elanus.engine.text.regex;

import org.jspecify.annotations.NullMarked;
