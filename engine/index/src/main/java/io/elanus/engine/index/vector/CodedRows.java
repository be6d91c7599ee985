package io.elanus.engine.index.vector;

import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.quantize.CodeQuery;
import io.elanus.engine.index.vector.quantize.Coding;
import io.elanus.engine.index.vector.quantize.Quantizer;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/// Short codes of rows, by which a search ranks them; the stored vectors then score its hits. In
/// inverted lists what is coded is a row's difference from its centroid, and codes lie in list
/// order.
///
/// Beside the code of [io.elanus.engine.index.vector.quantize.Quantizer], a row has a float32
/// factor (RaBitQ), and for L2 a float32 of what a distance has on top.
///
/// Immutable.
abstract sealed class CodedRows permits CodesByRow, CodesByGroup {
  final IndexType type;
  final Coding coding;
  final Quantizer quantizer;
  final MemorySegment codes;
  final int rows;
  final boolean isL2;
  final boolean isScaled;
  final int codeBytes;

  CodedRows(
      IndexType type, Coding coding, Quantizer quantizer, VectorRows rows, MemorySegment codes) {
    this.type = type;
    this.coding = coding;
    this.quantizer = quantizer;
    this.codes = codes;
    this.rows = rows.count();
    this.isL2 = rows.isL2();
    this.isScaled = quantizer.isScaled();
    this.codeBytes = Quantizer.codeBytes(coding, rows.dim());
  }

  /// With room for the codes of all rows, to be written.
  static CodedRows allocate(
      IndexType type,
      Coding coding,
      Quantizer quantizer,
      VectorRows rows,
      boolean isInLists,
      Workspace workspace) {
    return isInLists && CodesByGroup.fits(coding)
        ? new CodesByGroup(
            type, coding, quantizer, rows, workspace.allocate(CodesByGroup.bytes(coding, rows)))
        : new CodesByRow(
            type, coding, quantizer, rows, workspace.allocate(CodesByRow.bytes(coding, rows)));
  }

  long sizeBytes() {
    return codes.byteSize() + quantizer.trained().byteSize();
  }

  /// Rows to score by their vectors for `k` hits. A graph on the disk scores all that a walk of
  /// width `ef` keeps.
  int reranked(int k, int ef, SearchParams params) {
    if (type == IndexType.DISKANN) {
      return Math.max(k, ef);
    }
    double wanted = coding.isRefined() ? Math.ceil((double) k * params.refineK()) : k;
    return (int) Math.min(wanted, Math.max(k, rows));
  }

  /// Prepares estimates for a query of float32 numbers.
  void aim(long query, CodeQuery out) {
    quantizer.aim(query, out);
  }

  /// Similarities of codes `ids[i]`, or `from + i` without ids, as far as they tell rows apart. In
  /// lists ids ascend from `from` on, over at most [IvfIndex#BATCH] positions. `base` is that of
  /// the query with what was taken off before coding. `out` has room for a multiple of 4.
  abstract void estimate(
      CodeQuery query, float base, int @Nullable [] ids, int from, int count, float[] out);

  /// Writes one row: its code of `codeBytes` bytes and its factor.
  abstract void write(int position, MemorySegment code, float factor);

  /// Where the row's part of distances is.
  abstract long extraAddress(int position);

  /// Codes and writes one row; `vector` holds
  /// [io.elanus.engine.index.vector.quantize.Quantizer#paddedDim] numbers and is scratch space
  /// after, as are the `codeBytes` bytes of `code`.
  void encode(int position, float[] vector, MemorySegment code) {
    code.fill((byte) 0);
    float length = quantizer.encode(vector, code.address());
    write(position, code, quantizer.scale(length, vector));
    if (isL2) {
      NativeMemory.putFloat(extraAddress(position), -length);
    }
  }

  /// Takes twice the products with `centre`, which `aimed` is aimed at, off the distances of the
  /// positions `from .. to`.
  void takeOff(CodeQuery aimed, int from, int to, float[] products) {
    for (int at = from; at < to; at += products.length) {
      int count = Math.min(products.length, to - at);
      estimate(aimed, 0, null, at, count, products);
      for (int i = 0; i < count; i++) {
        long extra = extraAddress(at + i);
        float length = NativeMemory.floatAt(extra);
        NativeMemory.putFloat(extra, length - (products[i] - length));
      }
    }
  }
}
