/// Analyzers by their JSON parameters (analyzer contract). Start at [Analyzers]. Dictionaries and
/// models are loaded by the first analyzer that needs them.
@NullMarked
package io.elanus.engine.text.analyzer;

import org.jspecify.annotations.NullMarked;
