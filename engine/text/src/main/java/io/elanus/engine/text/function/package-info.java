/// Schema functions that compute a vector field from a string field: term frequencies for BM25, and
/// MinHash signatures for near-duplicate detection.
///
/// The entry point is [TextFunctions]. Outputs are persisted and must stay compatible with Milvus.
@NullMarked
package io.elanus.engine.text.function;

import org.jspecify.annotations.NullMarked;
