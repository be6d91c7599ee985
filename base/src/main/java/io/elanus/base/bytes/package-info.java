/// Binary encoding primitives for WAL records and file formats.
///
/// [ByteWriter] and [ByteReader] are symmetric: fixed-width numbers are little-endian, and lengths
/// are LEB128 varints. The reader checks every length against the remaining input, so a corrupt
/// length causes a `DATA_INTEGRITY` error rather than a large allocation.
@NullMarked
package io.elanus.base.bytes;

import org.jspecify.annotations.NullMarked;
