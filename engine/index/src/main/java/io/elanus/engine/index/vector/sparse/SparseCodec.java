package io.elanus.engine.index.vector.sparse;

import io.elanus.base.memory.PagedMemory;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFileReader;
import io.elanus.engine.index.vector.spi.IndexFileWriter;

/// Stores a [SparseIndex]. The header parameters are the number of terms, the number of postings
/// and the length of the skip data in units of 4 bytes. Sections 30 to 36 hold the
/// [SparsePostings].
///
/// The *kind* is the number in the file header that identifies the layout; see [IndexCodec].
final class SparseCodec implements IndexCodec {
  private static final int KIND = 11;
  private static final int FIRST_SECTION = 30;

  @Override
  public boolean reads(int kind) {
    return kind == KIND;
  }

  @Override
  public IndexFileWriter encode(VectorIndex index) {
    SparsePostings postings = ((SparseIndex) index).postings();
    IndexFileWriter file =
        new IndexFileWriter(
            index, KIND, postings.termCount, postings.postingCount(), postings.skipDataLength());
    for (int i = 0; i < SparsePostings.SECTION_COUNT; i++) {
      if (SparsePostings.isPaged(i)) {
        file.addPagedSection(FIRST_SECTION + i, postings.sections[i]);
      } else {
        file.addSection(FIRST_SECTION + i, postings.sections[i].verifyAll());
      }
    }
    return file;
  }

  @Override
  public VectorIndex decode(IndexFileReader file) {
    if (file.vectors().type() != DataType.SPARSE_FLOAT_VECTOR) {
      throw file.unsupportedKind();
    }
    return new SparseIndex(SparseRows.of(file.vectors()), file.metric(), readPostings(file));
  }

  private static SparsePostings readPostings(IndexFileReader file) {
    long terms = file.param(0);
    long postings = file.param(1);
    long skipData = file.param(2);
    if (terms < 0 || postings < 0) {
      throw file.corrupt("invalid counts: " + terms + " terms, " + postings + " postings");
    }
    long lengths = file.metric() == MetricType.BM25 ? file.vectors().rows() : 0;
    // The 4-byte values in: terms, starts, rows, values, skipStarts, skipData and lengths.
    long[] counts = {terms, terms + 1, postings, postings, terms + 1, skipData, lengths};
    PagedMemory[] sections = new PagedMemory[SparsePostings.SECTION_COUNT];
    for (int i = 0; i < sections.length; i++) {
      sections[i] = file.pagedSection(FIRST_SECTION + i, 4 * counts[i]);
    }
    return new SparsePostings(sections, file.vectors().rows());
  }
}
