/// 1-bit RaBitQ codes that need no training (Gao and Long, "RaBitQ: Quantizing High-Dimensional
/// Vectors with a Theoretical Error Bound for Approximate Nearest Neighbor Search", 2024).
/// [RaBitQSpace] fixes the center and the rotation, [RaBitQEncoder] writes codes, and [RaBitQQuery]
/// estimates similarities from them. [ScanCodes] holds the codes of consecutive rows and searches
/// them.
///
/// Invariant: codes only select the rows to score; every returned score is exact.
@NullMarked
package io.elanus.engine.index.vector.rabitq;

import org.jspecify.annotations.NullMarked;
