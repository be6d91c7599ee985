/// Runs transformer models in process with ONNX Runtime, to embed or rerank text (decision 0013).
///
/// Start at [LocalModels]. `ModelDirectory` reads the configuration of a model and `Transformer`
/// runs it. The native libraries are optional dependencies and are loaded only with the first
/// model. Model names cannot refer to files outside the model directory.
@NullMarked
package io.elanus.engine.model;

import org.jspecify.annotations.NullMarked;
