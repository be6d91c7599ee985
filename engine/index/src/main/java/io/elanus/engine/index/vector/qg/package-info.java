/// The quantized graph behind AUTOINDEX for numeric dense vectors. [QuantizedGraphFamily] is the
/// entry point. A [QuantizedGraphIndex] has RaBitQ codes of all rows for scans and, if the segment
/// is large, a [QuantizedGraph], which [QuantizedGraphBuilder] builds and [QuantizedGraphSearcher]
/// searches.
///
/// Invariant: a top-k search returns `k` hits whenever the filter accepts that many rows, because
/// it falls back to a scan if the graph yields fewer.
@NullMarked
package io.elanus.engine.index.vector.qg;

import org.jspecify.annotations.NullMarked;
