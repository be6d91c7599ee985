/// Transformers that run in this process: texts become vectors, or scores against a query.
///
/// Start at [LocalModels], which shares the models of a folder; a [ModelDirectory] tells how one is
/// to be run, a [Transformer] runs it. The native libraries are loaded with the first model.
@NullMarked
package io.elanus.engine.model;

import org.jspecify.annotations.NullMarked;
