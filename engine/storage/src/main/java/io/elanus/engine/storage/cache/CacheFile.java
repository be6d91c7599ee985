package io.elanus.engine.storage.cache;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.READ;

import io.elanus.base.memory.BlockChecksums;
import io.elanus.base.memory.Canary;
import io.elanus.base.memory.Crc32c;
import io.elanus.base.memory.PageAdvice;
import java.io.File;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/// The sparse file that holds the cached pages of one object.
///
/// | part | content |
/// | --- | --- |
/// | header, 2 KiB | CRC32C of the rest of it, format version, object size, key and identity |
/// | table | per page, the int32 CRC32C of the header's checksum, its number and its bytes; 0 if absent |
/// | pages | the object, starting at a multiple of the page size |
/// | trailer, 1 byte | never written, so that no write restores the length of a truncated file |
///
/// Nothing is ever synced. A page counts only if it matches its entry in the table, so any state of
/// the file is safe. An entry is written before its page and cleared after it, so that the table
/// accounts for all allocated pages if the process is killed.
///
/// Thread-safe for distinct pages.
final class CacheFile implements AutoCloseable {
  static final int PAGE_BYTES = 4096;

  private static final int VERSION = 1;
  private static final int HEADER_BYTES = 2048;

  private final File path;
  private final RandomAccessFile handle;
  private final FileChannel channel;
  private final Arena arena;

  private final MemorySegment data;
  private final long dataOffset;
  private final long fileBytes;
  private final int salt;
  private final Canary trailer;

  /// The modification time after the last write of this instance, or 0 if the file is deleted. This
  /// and the next two fields are guarded by `this`.
  private long modifiedMs;

  private int writers;
  private boolean hasForeignChange;

  /// What a file holds.
  ///
  /// @param identity distinguishes the contents that the key may have had, in any store
  record Header(String key, String identity, long sizeBytes) {
    int pages() {
      return Math.toIntExact(Math.ceilDiv(sizeBytes, PAGE_BYTES));
    }

    /// Returns the size of the header and the table.
    long dataOffset() {
      return Math.ceilDiv(HEADER_BYTES + 4L * pages(), PAGE_BYTES) * PAGE_BYTES;
    }

    private long fileBytes() {
      return dataOffset() + (long) pages() * PAGE_BYTES + 1;
    }

    private ByteBuffer encode() {
      byte[] names = (key + "\n" + identity).getBytes(UTF_8);
      ByteBuffer out = buffer(HEADER_BYTES).putInt(0).putInt(VERSION).putLong(sizeBytes);
      out.putInt(names.length).put(names).clear();
      return out.putInt(0, checksumOf(out));
    }

    private static @Nullable Header decode(ByteBuffer in) {
      if (in.getInt() != checksumOf(in) || in.getInt() != VERSION) {
        return null;
      }
      long size = in.getLong();
      byte[] bytes = new byte[in.getInt()];
      in.get(bytes);
      String names = new String(bytes, UTF_8);
      int split = names.lastIndexOf('\n');
      return new Header(names.substring(0, split), names.substring(split + 1), size);
    }

    private static int checksumOf(ByteBuffer header) {
      return Crc32c.of(
          MemorySegment.ofBuffer(header.slice(Integer.BYTES, HEADER_BYTES - Integer.BYTES)));
    }
  }

  /// The header of a file and the disk space that it takes.
  record Summary(Header header, long allocatedBytes) {}

  @SuppressWarnings("MustBeClosedChecker") // The arena is closed with the file.
  private CacheFile(Path path, RandomAccessFile handle, Header header) throws IOException {
    this.path = path.toFile();
    this.handle = handle;
    this.channel = handle.getChannel();
    this.dataOffset = header.dataOffset();
    this.fileBytes = header.fileBytes();
    this.salt = header.encode().getInt(0);
    this.arena = Arena.ofShared();
    MemorySegment file = channel.map(FileChannel.MapMode.READ_WRITE, 0, fileBytes, arena);

    this.data = file.asSlice(dataOffset, (long) header.pages() * PAGE_BYTES);
    this.trailer = new Canary(file.asSlice(fileBytes - 1), new byte[1]);
    this.modifiedMs = this.path.lastModified();
  }

  /// Opens a file, and empties it unless it has this header.
  static CacheFile open(Path path, Header header) throws IOException {
    RandomAccessFile handle = new RandomAccessFile(path.toFile(), "rw");
    FileChannel channel = handle.getChannel();
    try {
      if (!header.equals(readHeader(channel))) {
        channel.truncate(0);
        // The table is allocated now, as the size of the cache assumes.
        write(
            channel, buffer(Math.toIntExact(header.dataOffset())).put(header.encode()).clear(), 0);
      }
      return new CacheFile(path, handle, header); // Mapping extends the file with a hole.
    } catch (IOException | RuntimeException e) {
      channel.close();
      throw e;
    }
  }

  /// Returns null if the file is not usable.
  static @Nullable Summary summarize(Path path) throws IOException {
    try (FileChannel channel = FileChannel.open(path, READ)) {
      Header header = readHeader(channel);
      if (header == null) {
        return null;
      }
      long bytes = header.dataOffset();
      ByteBuffer entries = read(channel, HEADER_BYTES, 4 * header.pages());
      while (entries.hasRemaining()) {
        bytes += entries.getInt() == 0 ? 0 : PAGE_BYTES;
      }
      return new Summary(header, bytes);
    }
  }

  private static @Nullable Header readHeader(FileChannel channel) throws IOException {
    Header header = Header.decode(read(channel, 0, HEADER_BYTES));
    return header != null && channel.size() == header.fileBytes() ? header : null;
  }

  /// Returns the pages, the last of which is padded with zeros.
  MemorySegment data() {
    return data.asReadOnly();
  }

  /// Returns the entries of the pages `[first, end)`, or zeros if they cannot be read. Unlike an
  /// access to the mapping, this cannot fault in a truncated file or on a full disk.
  int[] readEntries(int first, int end) {
    int[] entries = new int[end - first];
    try {
      read(channel, HEADER_BYTES + 4L * first, 4 * entries.length).asIntBuffer().get(entries);
    } catch (IOException _) {
      // Zero means that the checksum is unknown.
    }
    return entries;
  }

  /// Returns the entry that belongs to a page with the content at `offset` of `bytes`.
  int checksumOf(int page, MemorySegment bytes, long offset) {
    CRC32C crc = new CRC32C();
    crc.update(buffer(2 * Integer.BYTES).putInt(salt).putInt(page).array());
    BlockChecksums.update(crc, bytes.asSlice(offset, PAGE_BYTES));
    return crc.getValue() == 0 ? 1 : (int) crc.getValue();
  }

  /// Stores whole pages with their checksums. Unlike a store to the mapping, a write reports a full
  /// disk.
  void write(int firstPage, MemorySegment pages, int[] checksums) throws IOException {
    startWrite();
    try {
      ByteBuffer entries = buffer(Integer.BYTES * checksums.length);
      entries.asIntBuffer().put(checksums);
      write(channel, entries, HEADER_BYTES + 4L * firstPage);
      write(channel, pages.asByteBuffer(), dataOffset + (long) firstPage * PAGE_BYTES);
    } finally {
      endWrite();
    }
  }

  /// Frees the pages `[first, end)`, or returns false if the file system cannot.
  boolean free(int first, int end) {
    long count = (long) end - first;
    startWrite();
    try {
      if (!PageAdvice.punchHole(data.asSlice((long) first * PAGE_BYTES, count * PAGE_BYTES))) {
        return false;
      }
      write(channel, buffer(4 * (end - first)), HEADER_BYTES + 4L * first);
      return true;
    } catch (IOException _) {
      return true; // The entries no longer match their pages.
    } finally {
      endWrite();
    }
  }

  /// Returns whether a page matches its entry. Like [#readEntries], this cannot fault.
  boolean matches(int page) {
    try {
      ByteBuffer bytes = read(channel, dataOffset + (long) page * PAGE_BYTES, PAGE_BYTES);
      return checksumOf(page, MemorySegment.ofBuffer(bytes), 0) == readEntries(page, page + 1)[0];
    } catch (IOException _) {
      return false;
    }
  }

  /// Returns whether the trailer is gone or overwritten. Makes no system call unless it is.
  boolean isTruncated() {
    return !trailer.isIntact();
  }

  /// Gives the file a new trailer, so that accesses to the mapping no longer fault.
  void restoreLength() {
    try {
      handle.setLength(fileBytes - 1);
      handle.setLength(fileBytes);
    } catch (IOException _) {
      // The file still counts as truncated, so the next read tries again.
    }
  }

  /// Returns whether another program may have written to the file since the last call: its
  /// modification time has changed, or it has been deleted, which hides that time.
  synchronized boolean takeForeignChange() {
    detectForeignChange();
    boolean result = hasForeignChange;
    hasForeignChange = false;
    return result;
  }

  private synchronized void startWrite() {
    detectForeignChange();
    writers++;
  }

  private synchronized void endWrite() {
    if (--writers == 0) {
      modifiedMs = path.lastModified();
    }
  }

  private void detectForeignChange() {
    long actual = writers == 0 ? path.lastModified() : modifiedMs;
    hasForeignChange |= actual != modifiedMs;
    modifiedMs = actual;
  }

  private static ByteBuffer buffer(int bytes) {
    return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
  }

  /// Bytes beyond the end of the file read as zeros.
  private static ByteBuffer read(FileChannel channel, long offset, int length) throws IOException {
    ByteBuffer bytes = buffer(length);
    int count = 0;
    while (bytes.hasRemaining() && count >= 0) {
      count = channel.read(bytes, offset + bytes.position());
    }
    return bytes.clear();
  }

  private static void write(FileChannel channel, ByteBuffer bytes, long offset) throws IOException {
    while (bytes.hasRemaining()) {
      channel.write(bytes, offset + bytes.position());
    }
  }

  @Override
  public void close() throws IOException {
    arena.close();
    channel.close();
  }
}
