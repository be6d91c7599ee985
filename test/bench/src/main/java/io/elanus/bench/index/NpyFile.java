package io.elanus.bench.index;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// A memory-mapped, row-major float32 matrix in NumPy's `.npy` format.
///
/// @param file the mapping of the whole file
/// @param data the slice of `file` that follows the header
record NpyFile(int rows, int dim, MemorySegment file, MemorySegment data) {
  private static final int HEADER_LENGTH_OFFSET = 8;
  private static final int HEADER_OFFSET = 10;
  private static final Pattern SHAPE = Pattern.compile("\\((\\d+), (\\d+)\\)");

  static NpyFile read(Path path) throws IOException {
    try (FileChannel channel = FileChannel.open(path)) {
      MemorySegment file =
          channel.map(FileChannel.MapMode.READ_ONLY, 0, channel.size(), Arena.global());
      int headerBytes = file.get(ValueLayout.JAVA_SHORT_UNALIGNED, HEADER_LENGTH_OFFSET);
      byte[] header = file.asSlice(HEADER_OFFSET, headerBytes).toArray(ValueLayout.JAVA_BYTE);
      Matcher shape = SHAPE.matcher(new String(header, StandardCharsets.US_ASCII));
      if (!shape.find()) {
        throw new IOException("expected a two-dimensional array in " + path);
      }
      int rows = Integer.parseInt(shape.group(1));
      int dim = Integer.parseInt(shape.group(2));
      return new NpyFile(
          rows, dim, file, file.asSlice(HEADER_OFFSET + headerBytes, 4L * rows * dim));
    }
  }

  /// Returns a view of the first `count` rows, backed by the mapping.
  Column mappedColumn(int count) {
    return Column.fixed(DataType.FLOAT_VECTOR, dim, count, data.asSlice(0, 4L * count * dim), null);
  }

  /// Copies the first `count` rows to anonymous memory, where the compared libraries also keep
  /// their vectors.
  Column copyColumn(int count) {
    MemorySegment copy = Arena.global().allocate(4L * count * dim, 64);
    copy.copyFrom(data.asSlice(0, 4L * count * dim));
    return Column.fixed(DataType.FLOAT_VECTOR, dim, count, copy, null);
  }
}
