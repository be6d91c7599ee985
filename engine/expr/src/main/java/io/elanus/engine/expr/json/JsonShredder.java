package io.elanus.engine.expr.json;

import static io.elanus.base.bytes.LittleEndian.LONG;
import static io.elanus.engine.expr.json.ShreddedJson.ENTRY_BYTES;

import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.PagedMemory;
import io.elanus.base.work.WorkScope;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.LongFunction;

/// Builds [ShreddedJson] from a JSON column. The heap holds the values of one block at a time, and
/// is reserved in the current [WorkScope], which can also cancel the build. If a block cannot fit,
/// the build starts again with smaller ones.
///
/// Thread-safe.
public final class JsonShredder {
  /// Blocks have fewer rows if their documents would exceed this size.
  private static final int MAX_BLOCK_BYTES = 5 << 20;

  private static final int PIECE_BYTES = 32;

  /// A subcolumn or an overflow list, which starts at `offset` of its block's output.
  private record Piece(long key, int offset, int length) {}

  private JsonShredder() {}

  /// Shreds the values at `path` in the rows `[from, to)`.
  ///
  /// @param from a multiple of 64
  /// @param allocator returns memory of a given size, for the result and for as much scratch space
  public static ShreddedJson shred(
      Column column, int from, int to, List<String> path, LongFunction<MemorySegment> allocator) {
    for (int blockRows = blockRows(column, from, to); ; blockRows /= 2) {
      try (var _ = WorkScope.temporary()) {
        return shred(column, from, to, path, allocator, blockRows);
      } catch (DbException e) {
        // Short distinct strings take thirty times their size on the heap.
        if (e.code() != ErrorCode.MEMORY_LIMIT_EXCEEDED || blockRows == Long.SIZE) {
          throw e;
        }
      }
    }
  }

  private static ShreddedJson shred(
      Column column,
      int from,
      int to,
      List<String> path,
      LongFunction<MemorySegment> allocator,
      int blockRows) {
    List<MemorySegment> blocks = new ArrayList<>();
    List<Piece> pieces = new ArrayList<>();
    long size = 0;
    for (int first = from; first < to; first += blockRows) {
      int known = pieces.size();
      try (var _ = WorkScope.temporary()) {
        int rows = Math.min(blockRows, to - first);
        ByteWriter out = write(read(column, first, rows, path), blocks.size(), rows, pieces);
        MemorySegment block = allocator.apply(out.size());
        MemorySegment.copy(MemorySegment.ofArray(out.buffer()), 0, block, 0, out.size());
        blocks.add(block);
        size += out.size();
      }
      WorkScope.reserve((long) PIECE_BYTES * (pieces.size() - known));
    }
    // This makes the blocks of each path adjacent, so that a filter reads one range.
    pieces.sort(Comparator.comparingLong(Piece::key));
    MemorySegment directory = allocator.apply(ENTRY_BYTES * (pieces.size() + 1L));
    MemorySegment data = allocator.apply(size);
    long entry = 0;
    long offset = 0;
    for (Piece piece : pieces) {
      WorkScope.checkCancelled();
      directory.set(LONG, entry, piece.key);
      directory.set(LONG, entry + Long.BYTES, offset);
      MemorySegment.copy(blocks.get((int) piece.key), piece.offset, data, offset, piece.length);
      entry += ENTRY_BYTES;
      offset += piece.length;
    }
    directory.set(LONG, entry, blockRows);
    directory.set(LONG, entry + Long.BYTES, size);
    return new ShreddedJson(
        from, to - from, path.size(), PagedMemory.of(directory), PagedMemory.of(data));
  }

  private static int blockRows(Column column, int from, int to) {
    int rows = ShreddedJson.MAX_BLOCK_ROWS;
    for (int first = from; first < to; first += rows) {
      while (rows > Long.SIZE
          && column.offsetAt(Math.min(to, first + rows)) - column.offsetAt(first)
              > MAX_BLOCK_BYTES) {
        rows /= 2;
      }
    }
    return rows;
  }

  private static BlockShredder read(Column column, int first, int rows, List<String> path) {
    // Loads the documents with one read.
    column.data(column.offsetAt(first), column.offsetAt(first + rows) - column.offsetAt(first));
    BlockShredder block = new BlockShredder();
    for (int row = 0; row < rows; row++) {
      WorkScope.checkCancelled();
      if (!column.isNull(first + row)) {
        block.add(row, column.bytesAt(first + row), path);
      }
    }
    return block;
  }

  private static ByteWriter write(BlockShredder block, int number, int rows, List<Piece> pieces) {
    ByteWriter out = new ByteWriter(rows);
    block.write(
        rows,
        (path, content) -> {
          int offset = out.size();
          SubcolumnWriter.unsigned(out, path.name().length(), 2);
          path.name().chars().forEach(c -> SubcolumnWriter.unsigned(out, c, 2));
          content.accept(out);
          pieces.add(new Piece(ShreddedJson.keyOf(path, number), offset, out.size() - offset));
        });
    return out;
  }
}
