package io.elanus.engine.segment.format;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteSource;
import io.elanus.base.bytes.Sha256;
import io.elanus.base.column.ContentSummary;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.OsError;
import io.elanus.base.memory.BlockChecksums;
import io.elanus.base.memory.Crc32c;
import io.elanus.engine.expr.index.ScalarIndexFormat;
import io.elanus.engine.index.vector.spi.IndexFileReader;
import io.elanus.engine.segment.format.SegmentManifest.FileEntry;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.IntBuffer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/// Verifies the objects of a store by range reads, which bypass the block cache and memory
/// mappings.
///
/// Thread-safe.
public final class ChecksumVerifier implements ObjectVerifier {
  private final ObjectStore store;

  public ChecksumVerifier(ObjectStore store) {
    this.store = store;
  }

  @Override
  public void verify(
      Format format, String path, @Nullable ContentSummary expected, LongConsumer onRead) {
    switch (format) {
      case SEGMENT -> verifySegment(path, expected, onRead);
      case DELTA_LOG -> {
        DeltaLog log = DeltaLog.decode(path, open(path, onRead).readAll());
        if (expected != null) {
          log.checkMatches(path, expected);
        }
      }
      case INDEX -> verifyIndex(path, open(path, onRead));
      case FILE_RESOURCE -> {
        if (!path.endsWith("/" + Sha256.hex(open(path, onRead).readAll()))) {
          throw SegmentManifest.corrupt(path, "its SHA-256 does not match its name");
        }
      }
    }
  }

  private void verifySegment(String path, @Nullable ContentSummary expected, LongConsumer onRead) {
    String key = SegmentFormat.key(path, SegmentFormat.MANIFEST);
    SegmentManifest manifest = SegmentManifest.decode(key, open(key, onRead).readAll());
    if (expected != null) {
      manifest.checkMatches(path, expected);
    }
    StoredObject stored = manifest.object(path);
    Source object = open(stored.key(), onRead);
    stored.checkSize(object.sizeBytes());
    long offset = 0;
    for (FileEntry file : manifest.files()) {
      verifyFile(stored.key(), object, offset, file);
      offset += file.sizeBytes();
    }
  }

  /// Verifies a vector, scalar or term index, and throws as [#verify] does.
  public static void verifyIndex(String key, ByteSource object) {
    switch (new ByteReader(object.read(0, Integer.BYTES)).i32()) {
      case SegmentFormat.MAGIC ->
          verifyFile(
              key, object, /* start= */ 0, TermFile.entryOf(key, object.sizeBytes(), object::read));
      case ScalarIndexFormat.MAGIC -> ScalarIndexFormat.verify(key, object);
      default -> IndexFileReader.verify(key, object);
    }
  }

  /// Verifies the blocks of the file at the offset `start` of its object.
  private static void verifyFile(String key, ByteSource object, long start, FileEntry file) {
    long end = start + file.tableOffset();
    byte[] table = object.read(end, Math.toIntExact(file.sizeBytes() - file.tableOffset()));
    if (Crc32c.of(table, 0, table.length) != file.tableChecksum()) {
      throw file.corrupt(key, "checksum of the checksum table does not match");
    }
    IntBuffer expected = ByteBuffer.wrap(table).order(ByteOrder.LITTLE_ENDIAN).asIntBuffer();
    int blocks = 0;
    // A chunk ends where a block does.
    for (long from = start, to; from < end; from = to) {
      to = Math.min(end, from + ByteSource.CHUNK_BYTES - from % ByteSource.CHUNK_BYTES);
      int first = blocks;
      BlockChecksums chunk =
          SegmentFormat.blocksOf(
              MemorySegment.ofArray(object.read(from, (int) (to - from))),
              from,
              block -> expected.get(first + block),
              block -> file.mismatch(key, first + block));
      chunk.verify(0, to - from);
      blocks += chunk.blocks();
    }
  }

  private Source open(String key, LongConsumer onRead) {
    long sizeBytes =
        store
            .size(key)
            .orElseThrow(() ->
                DbException.withExactMessage(
                        ErrorCode.IO_KEY_NOT_FOUND, "object " + key + " is missing")
                    .withObjectKey(key));
    return new Source(store, key, sizeBytes, onRead);
  }

  private record Source(ObjectStore store, String key, long sizeBytes, LongConsumer onRead)
      implements ByteSource {
    @Override
    public byte[] read(long offset, int length) {
      if (offset > sizeBytes - length) {
        throw SegmentManifest.corrupt(key, "truncated to " + sizeBytes + " bytes");
      }
      onRead.accept(length);
      try {
        return length == 0 ? new byte[0] : store.getRange(key, offset, length);
      } catch (DbException e) {
        throw !e.isRetriable() && OsError.EIO.isCauseOf(e)
            ? SegmentManifest.corrupt(key, "unreadable after offset " + offset).causedBy(e)
            : e;
      }
    }

    byte[] readAll() {
      return read(0, Math.toIntExact(sizeBytes));
    }
  }
}
