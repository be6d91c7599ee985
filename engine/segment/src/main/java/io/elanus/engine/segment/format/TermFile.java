package io.elanus.engine.segment.format;

import static io.elanus.base.bytes.LittleEndian.INT;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.column.Column;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.PagedMemory;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.segment.format.SegmentManifest.FileEntry;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.text.analyzer.FieldAnalyzer;
import io.elanus.engine.text.analyzer.TextValues;
import io.elanus.engine.text.terms.PackedTerms;
import io.elanus.engine.text.terms.TermIndexWriter;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;

/// Reads and writes the term index of a string field with `enable_match`. Its object consists of
/// the file `f<field id>.terms`, a [SegmentManifest] that lists only this file, and the manifest's
/// length as an int32.
///
/// Each block of 4096 rows has its own dictionary. The header's dimension field holds
/// [PackedTerms#VERSION].
///
/// | section | content per block |
/// | --- | --- |
/// | 0 | the positional postings |
/// | 1 | the offset of each term's postings within the block, and their end, as int32 |
/// | 2 | the term hashes as int64, ascending |
/// | 3 | the number of terms and the size of the postings in bytes, as int32 |
public final class TermFile {
  private static final int STARTS = 1;
  private static final int TERMS = 2;
  private static final int BLOCKS = 3;

  /// Enough for the checksums of 250 GB.
  private static final int MAX_MANIFEST_BYTES = 1 << 20;

  private TermFile() {}

  /// Analyzes a segment's column and writes the object `key`. Blocks for as long as the field's
  /// analyzer takes.
  ///
  /// @return the size of the file in bytes
  public static long write(
      ObjectStore store, String key, FieldSchema field, Column column, Workspace task) {
    TermIndexWriter writer =
        new TermIndexWriter(FieldAnalyzer.of(field).defaultAnalyzer(), task.arena());
    task.reserveHeap(TermIndexWriter.HEAP_BYTES);
    for (int row = 0; row < column.rows(); row++) {
      task.checkCancelled();
      try (var _ = WorkScope.temporary()) {
        writer.add(column.isNull(row) ? null : TextValues.read(column, row));
      }
    }
    List<PackedTerms> blocks = writer.finish();
    return put(
        store,
        key,
        field.id(),
        PackedTerms.VERSION,
        column.rows(),
        task,
        out -> writeSections(blocks, out));
  }

  /// Writes an object with any sections, and returns the size of its file in bytes.
  static long put(
      ObjectStore store,
      String key,
      FieldId field,
      int version,
      int rows,
      Workspace task,
      SegmentWriter.SectionWriter sections) {
    AtomicLong sizeBytes = new AtomicLong();
    store.put(
        key,
        channel ->
            sizeBytes.set(
                writeObject(
                    new BlockSink(task.cancellable(channel)), field, version, rows, sections)));
    return sizeBytes.get();
  }

  private static long writeObject(
      BlockSink sink, FieldId field, int version, int rows, SegmentWriter.SectionWriter sections)
      throws IOException {
    FileEntry file =
        SegmentWriter.writeFile(
            sink, SegmentFormat.termsName(field), field, /* type= */ 0, version, rows, sections);
    byte[] manifest =
        new SegmentManifest(
                rows,
                /* schemaVersion= */ 0,
                HybridTs.ZERO,
                HybridTs.ZERO,
                field,
                List.of(file),
                /* sourceTimeMs= */ 0)
            .encode();
    sink.bytes(manifest, 0, manifest.length);
    sink.i32(manifest.length);
    sink.flush();
    return file.sizeBytes();
  }

  private static void writeSections(List<PackedTerms> blocks, SectionSink out) throws IOException {
    out.begin(SegmentManifest.DATA);
    for (PackedTerms block : blocks) {
      MemorySegment postings = block.postings().verifyAll();
      out.sink().bytes(postings, 0, postings.byteSize());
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
      out.sink().i32((int) block.postings().verifyAll().byteSize());
    }
    out.end(BLOCKS);
  }

  /// Opens the contents of an object that [#write] wrote, without verifying its blocks.
  ///
  /// @throws io.elanus.base.error.DbException DATA_INTEGRITY unless it is a term file of `rows`
  ///   rows
  public static MappedFile open(String key, MemorySegment object, int rows) {
    FileEntry file =
        entryOf(
            key,
            object.byteSize(),
            (offset, length) ->
                PagedMemory.of(object.asSlice(offset, length))
                    .verifyAll()
                    .toArray(ValueLayout.JAVA_BYTE));
    return MappedFile.open(key, file, object.asSlice(0, file.sizeBytes()), rows);
  }

  /// Decodes the manifest at the end of an object.
  ///
  /// @param reader returns the bytes with a given offset and length
  static FileEntry entryOf(String key, long sizeBytes, BiFunction<Long, Integer, byte[]> reader) {
    long end = sizeBytes - Integer.BYTES;
    int length = end < 0 ? -1 : new ByteReader(reader.apply(end, Integer.BYTES)).i32();
    if (length < 0 || length > Math.min(end, MAX_MANIFEST_BYTES)) {
      throw SegmentManifest.corrupt(key, "invalid manifest length");
    }
    List<FileEntry> files = SegmentManifest.decode(key, reader.apply(end - length, length)).files();
    if (files.size() != 1
        || !files.getFirst().isTerms()
        || files.getFirst().sizeBytes() != end - length) {
      throw SegmentManifest.corrupt(key, "not a term file");
    }
    return files.getFirst();
  }

  /// Returns a zero-copy view of one block, whose postings are verified term by term.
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
    // Reads go through the blocks in order, so the dictionaries are fetched together.
    file.pagesOf(TERMS).prefetchStart();
    file.pagesOf(STARTS).prefetchStart();
    // Each block has one more start than terms, so its starts begin at index term + block.
    return new PackedTerms(
        file.pagesOf(TERMS).slice(8 * term, 8L * terms).verifyAll(),
        file.pagesOf(STARTS).slice(4 * (term + block), 4L * (terms + 1)).verifyAll(),
        file.pagesOf(SegmentManifest.DATA).slice(postingsOffset, postingsBytes));
  }
}
