/// Text embedding and reranking with remote providers or local ONNX models, used by proxies and by
/// imports on DataNodes.
///
/// A process creates one [InferenceRuntime], which holds [TextEmbeddings] and [TextReranker].
/// Requests go only to built-in provider addresses or to origins that the operator has configured.
/// API keys are sent only to their provider and never appear in logs or errors.
@NullMarked
package io.elanus.common.inference;

import org.jspecify.annotations.NullMarked;
