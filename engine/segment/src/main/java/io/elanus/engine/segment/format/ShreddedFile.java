package io.elanus.engine.segment.format;

import io.elanus.base.column.Column;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.PagedMemory;
import io.elanus.base.memory.Workspace;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.json.JsonShredder;
import io.elanus.engine.expr.json.ShreddedJson;
import io.elanus.engine.storage.object.ObjectStore;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Reads and writes the [ShreddedJson] of a JSON field, with its data in section 0 and its
/// directory in section 1. The object is that of a [TermFile] with a version that no analyzer has.
public final class ShreddedFile {
  private static final int VERSION = 0x4a01;
  private static final int DIRECTORY = 1;

  private ShreddedFile() {}

  /// Returns whether a column needs a file, which it does not if it has only documents like `{}`.
  public static boolean isNeeded(Column column) {
    return column.offsetAt(column.rows()) > 2L * column.rows();
  }

  /// Shreds a segment's column and writes the object `key`, which [TermFile#open] opens. Blocks.
  ///
  /// @return the size of the file in bytes
  public static long write(
      ObjectStore store, String key, FieldId field, Column column, Workspace task) {
    ShreddedJson shredded;
    try (var _ = WorkScope.of(task)) {
      shredded = JsonShredder.shred(column, 0, column.rows(), List.of(), task::allocate);
    }
    return TermFile.put(
        store,
        key,
        field,
        VERSION,
        column.rows(),
        task,
        out -> {
          write(out, SegmentManifest.DATA, shredded.data());
          write(out, DIRECTORY, shredded.directory());
        });
  }

  private static void write(SectionSink out, int section, PagedMemory content) throws IOException {
    MemorySegment bytes = content.verifyAll();
    out.begin(section);
    out.sink().bytes(bytes, 0, bytes.byteSize());
    out.end(section);
  }

  /// Returns a view of a file of `rows` rows that is verified as it is read, or null if the file
  /// has another format.
  public static @Nullable ShreddedJson read(MappedFile file, int rows) {
    return file.entry().dim() != VERSION
        ? null
        : new ShreddedJson(
            /* firstRow= */ 0,
            rows,
            /* depth= */ 0,
            file.pagesOf(DIRECTORY),
            file.pagesOf(SegmentManifest.DATA));
  }
}
