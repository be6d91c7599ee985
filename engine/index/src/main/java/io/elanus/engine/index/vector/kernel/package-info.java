/// Distance kernels: [VectorKernels] for float32, [NarrowKernels] for float16, bfloat16 and int8,
/// [BitKernels] for binary vectors, and [FastScanKernels] for 4-bit codes. Every SIMD kernel has a
/// scalar fallback.
///
/// Kernels take raw addresses, and check bounds and lifetimes only in tests (see [NativeMemory]).
/// Their loops are duplicated deliberately, so that the JIT compiler specializes each one.
@NullMarked
package io.elanus.engine.index.vector.kernel;

import org.jspecify.annotations.NullMarked;
