/// Short codes for vectors, the same for inverted lists and graphs. [Quantization] says which,
/// [Quantizer] turns vectors into codes and scores codes against an aimed query ([QuantizedQuery]).
/// Kinds: [ScalarQuantizer] (narrower numbers), [BitQuantizer] (few bits a dimension, one of them
/// RaBitQ), [ProductQuantizer] (PQ and PRQ).
@NullMarked
package io.elanus.engine.index.vector.quantize;

import org.jspecify.annotations.NullMarked;
