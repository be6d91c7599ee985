package io.elanus.engine.index.vector.kernel;

/// Describes fixed-width rows in native or mapped memory. Row `i` has `dim` little-endian elements
/// at `address + i × strideBytes`; the stride may include padding.
///
/// An address does not keep its memory alive. The caller must keep the owner reachable and open
/// while a kernel runs.
public record RowMatrix(long address, long strideBytes, int dim, int rows) {
  /// Returns the address of a row, without a bounds check.
  public long addressOf(int row) {
    return address + row * strideBytes;
  }
}
