package io.elanus.engine.index.vector.spi;

import io.elanus.base.error.Invariant;
import io.elanus.base.memory.Crc32c;
import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.PagedMemory;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.WritableByteChannel;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Collects the sections of an index file and writes them in the format of [IndexFileLayout].
///
/// Not thread-safe.
public final class IndexFileWriter {
  private static final int ALIGNMENT = 64;

  private final VectorIndex index;
  private final int kind;
  private final int[] params;
  private final List<Section> sections = new ArrayList<>();
  private @Nullable IndexFileWriter appended;

  /// @param covered if this is a checksum table, the section from which [#writeTo] fills it
  private record Section(int id, MemorySegment bytes, @Nullable MemorySegment covered) {}

  /// Starts a file without sections.
  ///
  /// @param params up to six header parameters; the rest are written as 0
  public IndexFileWriter(VectorIndex index, int kind, int... params) {
    Invariant.check(params.length <= IndexFileLayout.PARAM_COUNT, "too many header parameters");
    this.index = index;
    this.kind = kind;
    this.params = Arrays.copyOf(params, IndexFileLayout.PARAM_COUNT);
  }

  /// Appends a section without copying it. `bytes` must stay valid until the file is written.
  public void addSection(int id, MemorySegment bytes) {
    sections.add(new Section(id, bytes, /* covered= */ null));
  }

  /// Like [#addSection], for a section that is read with [IndexFileReader#pagedSection].
  public void addPagedSection(int id, PagedMemory pages) {
    MemorySegment bytes = pages.verifyAll();
    addSection(id, bytes);
    MemorySegment table = NativeMemory.allocate(IndexFileLayout.tableBytes(bytes.byteSize()));
    sections.add(new Section(IndexFileLayout.tableId(id), table, bytes));
  }

  /// Ends this file with another one, which [IndexFileReader#appended] opens. No section may
  /// follow.
  public IndexFileWriter append(IndexFileWriter other) {
    addSection(IndexFileLayout.APPENDED, MemorySegment.NULL);
    appended = other;
    return this;
  }

  /// Returns the size of the file.
  public long sizeBytes() {
    long offset = IndexFileLayout.headerBytes(sections.size());
    for (Section section : sections) {
      offset = align(offset) + section.bytes().byteSize();
    }
    return offset + (appended == null ? 0 : appended.sizeBytes());
  }

  /// Writes the file at the channel's position and leaves the channel open.
  ///
  /// @param isEmbeddingList whether the vectors are the elements of an ARRAY_OF_VECTOR column
  public void writeTo(WritableByteChannel out, boolean isEmbeddingList) throws IOException {
    for (Section section : sections) {
      if (section.covered() != null) {
        fillTable(new IntArray(section.bytes()), section.covered());
      }
    }
    ByteBuffer header = header(isEmbeddingList);
    long offset = header.remaining();
    writeFully(out, header);
    for (Section section : sections) {
      int padding = (int) (align(offset) - offset);
      writeFully(out, ByteBuffer.allocate(padding));
      MemorySegment bytes = section.bytes();
      for (long from = 0; from < bytes.byteSize(); from += IndexFileLayout.CHUNK_BYTES) {
        long length = Math.min(IndexFileLayout.CHUNK_BYTES, bytes.byteSize() - from);
        writeFully(out, bytes.asSlice(from, length).asByteBuffer());
      }
      offset += padding + bytes.byteSize();
    }
    if (appended != null) {
      appended.writeTo(out, isEmbeddingList);
    }
  }

  private static void fillTable(IntArray table, MemorySegment covered) {
    for (int block = 0; block < table.length(); block++) {
      long from = (long) block * IndexFileLayout.BLOCK_BYTES;
      long length = Math.min(IndexFileLayout.BLOCK_BYTES, covered.byteSize() - from);
      table.set(block, Crc32c.of(covered.asSlice(from, length)));
    }
  }

  private ByteBuffer header(boolean isEmbeddingList) {
    int metricId = IndexFileLayout.METRICS.indexOf(index.metric()) + 1;
    Invariant.check(metricId > 0, "metric %s has no persistent id", index.metric());
    int elementType = isEmbeddingList ? index.vectors().type().number() : 0;
    int size = IndexFileLayout.headerBytes(sections.size());
    ByteBuffer header = ByteBuffer.allocate(size).order(ByteOrder.LITTLE_ENDIAN);
    header.putLong(IndexFileLayout.MAGIC);
    header.putInt(IndexFileLayout.LATEST_VERSION);
    header.putInt(kind).putShort((short) metricId).putShort((short) elementType);
    header.putInt(index.dim()).putInt(index.rows());
    for (int param : params) {
      header.putInt(param);
    }
    header.putInt(sections.size());
    long offset = size;
    for (Section section : sections) {
      offset = align(offset);
      header.putInt(section.id()).putInt(Crc32c.of(section.bytes()));
      header.putLong(offset).putLong(section.bytes().byteSize());
      offset += section.bytes().byteSize();
    }
    return header.putInt(Crc32c.of(header.array(), 0, header.position())).flip();
  }

  private static long align(long offset) {
    return (offset + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
  }

  private static void writeFully(WritableByteChannel out, ByteBuffer bytes) throws IOException {
    while (bytes.hasRemaining()) {
      out.write(bytes);
    }
  }
}
