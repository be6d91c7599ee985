package io.elanus.engine.segment.format;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteSource;
import io.elanus.base.bytes.Sha256;
import io.elanus.base.column.ContentSummary;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.OsError;
import io.elanus.engine.expr.index.ScalarIndexFormat;
import io.elanus.engine.index.vector.spi.IndexFileReader;
import io.elanus.engine.segment.format.SegmentManifest.FileEntry;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.IntBuffer;
import java.util.Iterator;
import java.util.function.LongConsumer;
import java.util.zip.CRC32C;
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
      case INDEX -> verifyIndex(open(path, onRead));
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
    Iterator<FileEntry> files = manifest.files().iterator();
    for (StoredObject stored : manifest.objects(path)) {
      Source object = open(stored.key(), onRead);
      if (object.sizeBytes() != stored.sizeBytes()) {
        throw SegmentManifest.corrupt(
            stored.key(), object.sizeBytes() + " bytes instead of " + stored.sizeBytes());
      }
      long offset = 0;
      for (StoredFile file : stored.files()) {
        verifyFile(object, offset, files.next());
        offset += file.sizeBytes();
      }
    }
  }

  private static void verifyIndex(Source object) {
    switch (new ByteReader(object.read(0, Integer.BYTES)).i32()) {
      case SegmentFormat.MAGIC ->
          verifyFile(
              object,
              /* start= */ 0,
              TermFile.entryOf(object.key(), object.sizeBytes(), object::read));
      case ScalarIndexFormat.MAGIC -> ScalarIndexFormat.verify(object.key(), object);
      default -> IndexFileReader.verify(object.key(), object);
    }
  }

  /// Verifies the blocks of the file at the offset `start` of its object.
  private static void verifyFile(Source object, long start, FileEntry file) {
    boolean hasTable = file.tableOffset() != 0;
    long end = start + (hasTable ? file.tableOffset() : file.sizeBytes());
    int blockBytes = hasTable ? SegmentFormat.BLOCK_BYTES : SegmentFormat.LEGACY_BLOCK_BYTES;
    // The offset from which blocks, and therefore chunks, are counted.
    long origin = hasTable ? 0 : start;
    IntBuffer expected = hasTable ? readTable(object, end, file) : IntBuffer.wrap(file.checksums());
    for (long from = start; from < end; ) {
      long chunkStart = from;
      long chunkEnd = Math.min(end, nextBoundary(from, origin, ByteSource.CHUNK_BYTES));
      byte[] chunk = object.read(from, (int) (chunkEnd - from));
      while (from < chunkEnd) {
        long to = Math.min(end, nextBoundary(from, origin, blockBytes));
        if (!expected.hasRemaining()
            || expected.get() != checksum(chunk, (int) (from - chunkStart), (int) (to - from))) {
          throw SegmentManifest.corrupt(
              object.key(),
              "file "
                  + file.name()
                  + ": checksum of the block at offset "
                  + from
                  + " does not match");
        }
        from = to;
      }
    }
  }

  private static long nextBoundary(long offset, long origin, int unitBytes) {
    return offset + unitBytes - (offset - origin) % unitBytes;
  }

  private static IntBuffer readTable(Source object, long offset, FileEntry file) {
    byte[] table = object.read(offset, Math.toIntExact(file.sizeBytes() - file.tableOffset()));
    if (checksum(table, 0, table.length) != file.checksums()[0]) {
      throw SegmentManifest.corrupt(
          object.key(), "file " + file.name() + ": checksum of the checksum table does not match");
    }
    return ByteBuffer.wrap(table).order(ByteOrder.LITTLE_ENDIAN).asIntBuffer();
  }

  private static int checksum(byte[] bytes, int offset, int length) {
    CRC32C crc = new CRC32C();
    crc.update(bytes, offset, length);
    return (int) crc.getValue();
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
