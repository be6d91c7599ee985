/// Parses filter strings into typed expression trees.
///
/// The entry points are [FilterExpressions] for filters and [FieldNames] for field paths. Name
/// resolution, type checking and constant folding happen during parsing. The language is described
/// in `docs/reference/filter-expressions.md`.
///
/// Most error messages reproduce those of Milvus, including their spelling, because clients match
/// on them.
@NullMarked
package io.elanus.engine.expr.parse;

import org.jspecify.annotations.NullMarked;
