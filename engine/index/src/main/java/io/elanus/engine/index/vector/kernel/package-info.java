/// Distance kernels over float32 rows in native memory: a SIMD form and its plain twin behind
/// [VectorKernels], the same over narrower numbers ([NarrowKernels]), and over bits.
@NullMarked
package io.elanus.engine.index.vector.kernel;

import org.jspecify.annotations.NullMarked;
