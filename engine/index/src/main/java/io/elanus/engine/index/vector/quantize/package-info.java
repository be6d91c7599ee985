/// Vector quantizers, shared by HNSW and IVF. [Quantization] specifies a method. A [Quantizer]
/// encodes vectors and scores the codes against a [QuantizedQuery]. The implementations are
/// [ScalarQuantizer] (SQ8, FP16, BF16), [BitQuantizer] (SQ4U, SQ6) and [ProductQuantizer] (PQ,
/// PRQ).
///
/// Invariants: training is deterministic for a given sample and seed. The layouts of codes and
/// parameters are persistent.
@NullMarked
package io.elanus.engine.index.vector.quantize;

import org.jspecify.annotations.NullMarked;
