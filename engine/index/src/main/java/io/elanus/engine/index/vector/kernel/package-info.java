/// Distance kernels: [VectorKernels] for float32, [NarrowKernels] for float16, bfloat16 and int8,
/// [BitKernels] for binary vectors, and [FastScanKernels] for 4-bit codes. Every SIMD kernel has a
/// scalar fallback.
///
/// Kernels take raw addresses, and check bounds and lifetimes only in tests (see [NativeMemory]).
///
/// The SIMD kernels repeat expressions deliberately: no method of theirs takes or returns a vector.
/// C2 allocates such a vector on the heap unless it inlines the call, and whether it does depends
/// on the profile and on the size of the kernel's callers. Only the Vector API's own methods are
/// exempt from those limits.
@NullMarked
package io.elanus.engine.index.vector.kernel;

import org.jspecify.annotations.NullMarked;
