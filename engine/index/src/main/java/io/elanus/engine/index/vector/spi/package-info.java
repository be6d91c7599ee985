/// The extension point for index types. An [IndexFamily] parses its parameters with
/// [IndexParamParser], builds its indexes, and supplies an [IndexCodec] that stores them through
/// [IndexFileWriter] and [IndexFileReader].
///
/// Invariants: a codec sees only bytes whose checksum was verified, and a file is written with the
/// oldest format version that can represent it.
@NullMarked
package io.elanus.engine.index.vector.spi;

import org.jspecify.annotations.NullMarked;
