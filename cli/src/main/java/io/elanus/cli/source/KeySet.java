package io.elanus.cli.source;

import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import com.dynatrace.hash4j.hashing.Hashing;
import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.cli.client.CommandException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;

/// Detects repeated primary keys by their 64-bit values or hashes. A table of more than 64 MB,
/// which is six million keys, is mapped from an unlinked temporary file.
///
/// Not thread-safe.
public final class KeySet {
  private static final int MAX_HEAP_SLOTS = 1 << 23;
  private static final int ZERO_BYTES = 1 << 20;
  private static final long GOLDEN_RATIO = 0x9E3779B97F4A7C15L;

  /// An open-addressing table in which 0 marks a free slot.
  private MemorySegment slots = allocate(1 << 10);

  private long size;
  private boolean hasZero;

  /// Adds the key of `row`, and returns false if it was added before.
  public boolean add(Column keys, int row) {
    return add(valueOf(keys, row));
  }

  private static long valueOf(Column keys, int row) {
    return keys.type() == DataType.INT64
        ? keys.longAt(row)
        : Hashing.komihash5_0().hashBytesToLong(keys.bytesAt(row));
  }

  public boolean contains(Column keys, int row) {
    return contains(valueOf(keys, row));
  }

  boolean contains(long key) {
    return key == 0 ? hasZero : slots.getAtIndex(JAVA_LONG, find(key)) == key;
  }

  boolean add(long key) {
    if (key == 0) {
      boolean isNew = !hasZero;
      hasZero = true;
      return isNew;
    }
    if (size >= capacity() / 4 * 3) {
      grow();
    }
    long slot = find(key);
    if (slots.getAtIndex(JAVA_LONG, slot) == key) {
      return false;
    }
    slots.setAtIndex(JAVA_LONG, slot, key);
    size++;
    return true;
  }

  private long capacity() {
    return slots.byteSize() / Long.BYTES;
  }

  private void grow() {
    MemorySegment old = slots;
    long oldCapacity = capacity();
    slots = allocate(2 * oldCapacity);
    for (long slot = 0; slot < oldCapacity; slot++) {
      long key = old.getAtIndex(JAVA_LONG, slot);
      if (key != 0) {
        slots.setAtIndex(JAVA_LONG, find(key), key);
      }
    }
  }

  private static MemorySegment allocate(long capacity) {
    if (capacity <= MAX_HEAP_SLOTS) {
      return MemorySegment.ofArray(new long[(int) capacity]);
    }
    try (FileChannel file = openTemporary("elanus-keys")) {
      // In a sparse file, a full disk would surface as a fault of some later memory access.
      ByteBuffer zeros = ByteBuffer.allocate(ZERO_BYTES);
      while (file.position() < capacity * Long.BYTES) {
        file.write(zeros.clear());
      }
      return file.map(FileChannel.MapMode.READ_WRITE, 0, capacity * Long.BYTES, Arena.ofAuto());
    } catch (IOException e) {
      throw new CommandException(
          "cannot keep the primary keys in the temporary directory: " + e, e);
    }
  }

  /// Opens a file that has no name from the start, where the system allows that.
  static FileChannel openTemporary(String prefix) throws IOException {
    return FileChannel.open(Files.createTempFile(prefix, null), READ, WRITE, DELETE_ON_CLOSE);
  }

  private long find(long key) {
    long mask = capacity() - 1;
    for (long slot = (key * GOLDEN_RATIO) >>> Long.numberOfLeadingZeros(mask);
        ;
        slot = (slot + 1) & mask) {
      long found = slots.getAtIndex(JAVA_LONG, slot);
      if (found == 0 || found == key) {
        return slot;
      }
    }
  }
}
