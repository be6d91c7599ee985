package io.elanus.engine.log.embedded;

import io.elanus.base.fs.FileDirectory;
import io.elanus.base.fs.FileHandle;
import io.elanus.base.memory.Crc32c;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/// The file `durable.mark`, which records how much of the log must exist so that recovery can
/// distinguish data loss from a torn tail.
///
/// Two slots, at offsets 0 and 4096, are written alternately; the valid slot with the higher
/// generation wins. Each slot is little-endian:
///
/// | Bytes | Content |
/// | --- | --- |
/// | 0..7 | `ELANMARK` |
/// | 8..15 | generation |
/// | 16..23 | last sequence known to be durable, or -1 |
/// | 24..31 | base of the oldest segment that must exist |
/// | 32..39 | highest term that has opened the log |
/// | 40..43 | 0 |
/// | 44..47 | CRC32C of bytes 0..43 |
///
/// A slot is written, but not synced, after every fsync of the log. It therefore survives a process
/// crash immediately, and a power failure after the kernel's writeback. The mark is synced on a
/// segment roll, a term change, truncation, [io.elanus.engine.log.WalLog#persistHighWater] and
/// close.
///
/// A *sequence* is the number of a record, and the *base* of a log segment is the sequence of its
/// first record.
///
/// Confined to the log's writer.
final class DurableMark {
  static final String NAME = "durable.mark";

  /// The content of a slot.
  record State(long generation, long lastDurable, long firstBase, long term) {}

  /// `ELANMARK` as a little-endian long.
  private static final long MAGIC = 0x4B52414D4E414C45L;

  private static final int SLOT_BYTES = 48;
  private static final int SLOT_DISTANCE = 4096;

  private final FileHandle file;
  private final ByteBuffer slot =
      ByteBuffer.allocateDirect(SLOT_BYTES).order(ByteOrder.LITTLE_ENDIAN);
  private final CRC32C crc = new CRC32C();
  private final boolean hadInvalidSlot;
  private State state;

  private DurableMark(FileHandle file, State state, boolean hadInvalidSlot) {
    this.file = file;
    this.hadInvalidSlot = hadInvalidSlot;
    this.state = state;
  }

  State state() {
    return state;
  }

  /// Returns whether [#open] found only one valid slot, which may be the older one.
  boolean hadInvalidSlot() {
    return hadInvalidSlot;
  }

  /// Creates and syncs the mark of an empty log.
  static DurableMark create(FileDirectory directory, long firstBase) throws IOException {
    FileHandle file = directory.create(NAME);
    DurableMark mark = new DurableMark(file, new State(0, -1, 0, -1), /* hadInvalidSlot= */ false);
    try {
      mark.write(firstBase - 1, firstBase, /* term= */ -1);
      file.force();
      directory.sync();
    } catch (IOException e) {
      file.close();
      throw e;
    }
    return mark;
  }

  /// Opens the existing mark, or returns null if neither slot is valid.
  static @Nullable DurableMark open(FileDirectory directory) throws IOException {
    FileHandle file = directory.open(NAME);
    State even = readSlot(file, 0);
    State odd = readSlot(file, SLOT_DISTANCE);
    State newest = even;
    if (even == null || (odd != null && odd.generation() > even.generation())) {
      newest = odd;
    }
    if (newest == null) {
      file.close();
      return null;
    }
    return new DurableMark(file, newest, even == null || odd == null);
  }

  private static @Nullable State readSlot(FileHandle file, long offset) throws IOException {
    byte[] bytes = new byte[SLOT_BYTES];
    if (FileReads.readFully(file, ByteBuffer.wrap(bytes), offset) < SLOT_BYTES) {
      return null;
    }
    ByteBuffer in = RecordFrame.littleEndian(bytes);
    if (in.getLong(0) != MAGIC
        || Crc32c.of(bytes, 0, SLOT_BYTES - 4) != in.getInt(SLOT_BYTES - 4)) {
      return null;
    }
    return new State(in.getLong(8), in.getLong(16), in.getLong(24), in.getLong(32));
  }

  /// Overwrites the older slot without syncing.
  void write(long lastDurable, long firstBase, long term) throws IOException {
    State next = new State(state.generation() + 1, lastDurable, firstBase, term);
    slot.clear();
    slot.putLong(MAGIC)
        .putLong(next.generation())
        .putLong(lastDurable)
        .putLong(firstBase)
        .putLong(term);
    slot.putInt(0);
    crc.reset();
    crc.update(slot.duplicate().flip());
    slot.putInt((int) crc.getValue()).flip();
    file.write(slot, next.generation() % 2 == 0 ? 0 : SLOT_DISTANCE);
    state = next;
  }

  void force() throws IOException {
    file.force();
  }

  void close() throws IOException {
    file.close();
  }
}
