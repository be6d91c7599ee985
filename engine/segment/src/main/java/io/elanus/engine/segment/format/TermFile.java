package io.elanus.engine.segment.format;

import io.elanus.base.column.Column;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.text.analyzer.FieldAnalyzer;
import io.elanus.engine.text.terms.PackedTerms;
import io.elanus.engine.text.terms.TermIndexWriter;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.util.List;

/// Reads and writes `f<field id>.terms`, the term index of a VARCHAR field with `enable_match`.
/// Each block of 4096 rows has its own dictionary. The header's dimension field holds
/// [PackedTerms#VERSION].
///
/// | section | content per block |
/// | --- | --- |
/// | 0 | the positional postings |
/// | 1 | the offset of each term's postings within the block, and their end, as int32 |
/// | 2 | the term hashes as int64, ascending |
/// | 3 | the number of terms and the size of the postings in bytes, as int32 |
///
/// Thread-safe: stateless.
public final class TermFile {
  private static final int STARTS = 1;
  private static final int TERMS = 2;
  private static final int BLOCKS = 3;
  private static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private TermFile() {}

  /// Returns whether a field has a term file.
  static boolean isWrittenFor(FieldSchema field) {
    return field.type() == DataType.VARCHAR
        && FieldAnalyzer.isEnabled(field)
        && FieldAnalyzer.isMatchEnabled(field);
  }

  static void write(FieldSchema field, List<Column> columns, SectionSink out, Workspace scratch)
      throws IOException {
    TermIndexWriter writer =
        new TermIndexWriter(FieldAnalyzer.of(field).defaultAnalyzer(), scratch.arena());
    for (Column column : columns) {
      for (int row = 0; row < column.rows(); row++) {
        scratch.checkCancelled();
        writer.add(column.isNull(row) ? null : column.stringAt(row));
      }
    }
    List<PackedTerms> blocks = writer.finish();
    out.begin(SegmentManifest.DATA);
    for (PackedTerms block : blocks) {
      out.sink().bytes(block.postings(), 0, block.postings().byteSize());
    }
    out.end(SegmentManifest.DATA);
    out.begin(STARTS);
    for (PackedTerms block : blocks) {
      out.sink().bytes(block.starts(), 0, block.starts().byteSize());
    }
    out.end(STARTS);
    out.begin(TERMS);
    for (PackedTerms block : blocks) {
      out.sink().bytes(block.terms(), 0, block.terms().byteSize());
    }
    out.end(TERMS);
    out.begin(BLOCKS);
    for (PackedTerms block : blocks) {
      out.sink().i32(block.count());
      out.sink().i32((int) block.postings().byteSize());
    }
    out.end(BLOCKS);
  }

  /// Returns a zero-copy view of one block.
  public static PackedTerms read(MappedFile file, int block) {
    MemorySegment sizes = file.sectionOrFail(BLOCKS);
    // Sums the term counts and postings sizes of the preceding blocks.
    long term = 0;
    long postingsOffset = 0;
    for (int i = 0; i < block; i++) {
      term += sizes.get(INT, 8L * i);
      postingsOffset += sizes.get(INT, 8L * i + 4);
    }
    int terms = sizes.get(INT, 8L * block);
    int postingsBytes = sizes.get(INT, 8L * block + 4);
    // Each block has one more start than terms, so its starts begin at index term + block.
    return new PackedTerms(
        file.sectionOrFail(TERMS).asSlice(8 * term, 8L * terms),
        file.sectionOrFail(STARTS).asSlice(4 * (term + block), 4L * (terms + 1)),
        file.sectionOrFail(SegmentManifest.DATA).asSlice(postingsOffset, postingsBytes));
  }
}
