/// Runs transformer models with ONNX Runtime, to embed or rerank text (decision 0013).
///
/// Start at [LocalModels]. `ModelDirectory` reads the configuration of a model, `LoadedModels`
/// reserves its memory, and `ModelProcess` starts a child process for it. There, `ModelWorker`
/// calls `Transformer`, the only class that uses the native libraries, which are optional
/// dependencies. Model names cannot refer to files outside the model directory.
@NullMarked
package io.elanus.engine.model;

import org.jspecify.annotations.NullMarked;
