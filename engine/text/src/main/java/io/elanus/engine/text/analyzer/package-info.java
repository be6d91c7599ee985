/// Builds analyzers from their JSON parameters, which are described in
/// `docs/reference/analyzers.md`.
///
/// The entry points are [FieldAnalyzer] for a schema field and [Analyzers] for raw parameters.
///
/// Dictionaries, models and file resources are loaded lazily on first use. Terms are persisted in
/// indexes and BM25 vectors, so equal parameters must produce equal tokens on every node. Most
/// error messages reproduce those of Milvus, including their spelling.
@NullMarked
package io.elanus.engine.text.analyzer;

import org.jspecify.annotations.NullMarked;
