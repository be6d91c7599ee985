package io.elanus.engine.index.vector.dense;

import io.elanus.base.memory.PagedMemory;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.quantize.Quantization;
import io.elanus.engine.index.vector.quantize.QuantizedQuery;
import io.elanus.engine.index.vector.quantize.Quantizer;
import java.lang.foreign.MemorySegment;
import java.util.function.IntUnaryOperator;
import org.jspecify.annotations.Nullable;

/// The quantized form of a vector column. A search ranks candidates by these codes and then
/// rescores the best ones with the original vectors. HNSW encodes vectors in row order; IVF encodes
/// their residuals in list order.
///
/// For L2, a vector has a float32 *correction* in addition to its [Quantizer] code: the part of the
/// negated squared distance that is independent of the query.
///
/// Immutable once built.
public abstract sealed class QuantizedVectors permits RowMajorVectors, FastScanVectors {
  public final IndexType type;
  final Quantization quantization;
  final Quantizer quantizer;
  final MemorySegment codes;
  final PagedMemory pages;
  final int rows;
  final boolean isL2;
  final int codeBytes;

  QuantizedVectors(
      IndexType type,
      Quantization quantization,
      Quantizer quantizer,
      VectorRows rows,
      PagedMemory pages) {
    this.type = type;
    this.quantization = quantization;
    this.quantizer = quantizer;
    this.codes = pages.unverified();
    this.pages = pages;
    this.rows = rows.count();
    this.isL2 = rows.isL2();
    this.codeBytes = Quantizer.codeBytes(quantization, rows.dim());
  }

  /// Allocates zeroed storage in the layout that suits the quantization and the index family.
  static QuantizedVectors allocate(
      IndexType type,
      Quantization quantization,
      Quantizer quantizer,
      VectorRows rows,
      boolean isIvf,
      Workspace workspace) {
    return isIvf && FastScanVectors.supports(quantization)
        ? new FastScanVectors(
            type,
            quantization,
            quantizer,
            rows,
            PagedMemory.of(workspace.allocate(FastScanVectors.requiredBytes(quantization, rows))))
        : new RowMajorVectors(
            type,
            quantization,
            quantizer,
            rows,
            PagedMemory.of(workspace.allocate(RowMajorVectors.requiredBytes(quantization, rows))));
  }

  public long sizeBytes() {
    return codes.byteSize() + quantizer.parameters().byteSize();
  }

  /// Returns whether searches may ask for more candidates to be rescored.
  public boolean isRefined() {
    return quantization.isRefined();
  }

  /// Returns the number of candidates to rescore with the original vectors for `k` hits.
  public int rerankCount(int k, SearchParams params) {
    double count = quantization.isRefined() ? Math.ceil((double) k * params.refineK()) : k;
    return (int) Math.min(count, Math.max(k, rows));
  }

  /// Prepares `out` for scoring against the float32 vector at address `query`.
  public void prepareQuery(long query, QuantizedQuery out) {
    quantizer.prepareQuery(query, out);
  }

  /// Estimates `count` similarities. The estimates are meaningful only for ranking within one
  /// query.
  ///
  /// @param base the similarity between the query and the list's centroid, or 0 without lists
  /// @param ids the positions to score, or null for consecutive positions starting at `from`; in
  ///   IVF lists they must ascend from `from` and span at most one batch
  /// @param out receives the estimates; its length is at least `count` rounded up to a multiple of
  ///   4
  public abstract void estimate(
      QuantizedQuery query, float base, int @Nullable [] ids, int from, int count, float[] out);

  /// Reads the codes at the positions `[from(i), to(i))` for all `i < count` in one batch.
  public void load(int count, IntUnaryOperator from, IntUnaryOperator to) {
    pages.loadRanges(count, i -> startOf(from.applyAsInt(i)), i -> endOf(to.applyAsInt(i)));
  }

  /// Makes the positions `[from, to)` of IVF lists ready for [#estimate].
  public void verify(int from, int to) {
    pages.verify(startOf(from), endOf(to) - startOf(from));
  }

  /// Returns the offset in `codes` of the first byte that the positions from `position` on need.
  abstract long startOf(int position);

  /// Returns the offset in `codes` after the codes of the positions before `position`.
  abstract long endOf(int position);

  /// Stores the code, of `codeBytes` bytes, of one vector.
  abstract void write(int position, MemorySegment code);

  /// Returns the address of a vector's L2 correction.
  abstract long correctionAddress(int position);

  /// Encodes and stores one vector.
  ///
  /// @param vector overwritten
  /// @param code a scratch buffer of `codeBytes` bytes
  void encode(int position, float[] vector, MemorySegment code) {
    code.fill((byte) 0);
    float squaredNorm = quantizer.encode(vector, NativeMemory.addressOf(code));
    write(position, code);
    if (isL2) {
      NativeMemory.putFloat(correctionAddress(position), -squaredNorm);
    }
  }

  /// Subtracts `2 × centroid · residual` from the corrections at positions `[from, to)`. With the
  /// centroid as the query, [#estimate] yields that term plus the current correction.
  void subtractCentroidTerm(QuantizedQuery centroid, int from, int to, float[] products) {
    for (int position = from; position < to; position += products.length) {
      int count = Math.min(products.length, to - position);
      estimate(centroid, /* base= */ 0, /* ids= */ null, position, count, products);
      for (int i = 0; i < count; i++) {
        long correction = correctionAddress(position + i);
        float negatedSquaredNorm = NativeMemory.floatAt(correction);
        NativeMemory.putFloat(correction, negatedSquaredNorm - (products[i] - negatedSquaredNorm));
      }
    }
  }
}
