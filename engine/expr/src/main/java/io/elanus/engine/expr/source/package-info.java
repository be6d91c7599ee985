/// Column access for filter evaluation.
///
/// Segments implement [ColumnSource]. A [ChunkCursor] reads a source in chunks of 4096 rows and
/// owns the scratch memory of one evaluation. A field without a column reads as its default value.
@NullMarked
package io.elanus.engine.expr.source;

import org.jspecify.annotations.NullMarked;
