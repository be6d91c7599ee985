package io.elanus.common.ingest.parquet;

import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdException;
import io.elanus.base.fs.NativeLibraries;
import io.elanus.base.memory.Workspace;
import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.zip.GZIPInputStream;
import net.jpountz.lz4.LZ4Exception;
import net.jpountz.lz4.LZ4Factory;
import org.brotli.dec.BrotliInputStream;
import org.xerial.snappy.Snappy;
import org.xerial.snappy.SnappyError;
import tools.jackson.databind.util.ByteBufferBackedInputStream;

/// The compression codecs, in the order of their numbers in the format. None writes more than the
/// size that the page header declares.
///
/// Thread-safe.
enum ParquetCodec {
  UNCOMPRESSED,
  SNAPPY,
  GZIP,
  LZO,
  BROTLI,
  LZ4,
  ZSTD,
  LZ4_RAW;

  private static final int STEP_BYTES = 16 << 10;

  /// An allowance for the Brotli decoder's Huffman tables.
  private static final int BROTLI_TABLE_BYTES = 4 << 20;

  /// Decompresses `source`, which must fill `target` exactly. Both must be native memory.
  void decompress(MemorySegment source, MemorySegment target, Workspace workspace) {
    if (target.byteSize() == 0) {
      return;
    }
    ParquetException.check(source.byteSize() > 0, "a page is empty");
    ByteBuffer in = source.asByteBuffer();
    ByteBuffer out = target.asByteBuffer();
    try {
      long size =
          switch (this) {
            case UNCOMPRESSED -> {
              target.copyFrom(source);
              yield source.byteSize();
            }
            // The native code trusts the length in the stream and would overrun a smaller target.
            case SNAPPY ->
                new ByteCursor(source).readVarint() == out.capacity()
                    ? Snappy.uncompress(in, out)
                    : -1;
            case GZIP ->
                drain(
                    new GZIPInputStream(new ByteBufferBackedInputStream(in), STEP_BYTES),
                    out,
                    workspace);
            case BROTLI -> brotli(in, out, workspace);
            case ZSTD -> Zstd.decompress(out, in);
            case LZ4 -> tryHadoopLz4(in, out) ? out.capacity() : lz4(in, out);
            case LZ4_RAW -> lz4(in, out);
            case LZO -> throw new ParquetException("the codec LZO is not supported");
          };
      ParquetException.check(size == target.byteSize(), "a page does not have its declared size");
    } catch (IOException | ZstdException | LZ4Exception | IllegalStateException e) {
      throw new ParquetException("a page is not valid " + this + ": " + e.getMessage(), e);
    } catch (LinkageError | SnappyError e) {
      throw NativeLibraries.loadFailure("the codec " + this, e);
    }
  }

  /// Returns the size of the stream, or -1 as soon as it exceeds `out`.
  private static int drain(InputStream stream, ByteBuffer out, Workspace workspace)
      throws IOException {
    try (stream) {
      byte[] step = new byte[STEP_BYTES];
      for (int count = stream.read(step); count > 0; count = stream.read(step)) {
        workspace.checkCancelled();
        if (count > out.remaining()) {
          return -1;
        }
        out.put(step, 0, count);
      }
      return out.position();
    }
  }

  private static int brotli(ByteBuffer in, ByteBuffer out, Workspace workspace) throws IOException {
    // The decoder grows its window on the heap, up to the size in the first byte (RFC 7932, 9.1).
    int windowBits = (in.get(0) & 1) == 0 ? 16 : 17 + ((in.get(0) >> 1) & 7);
    // While the window doubles, the old and the new one take 1.5 times its final size.
    long heapBytes = (3L << windowBits) / 2 + BROTLI_TABLE_BYTES;
    workspace.reserveHeap(heapBytes);
    try {
      return drain(new BrotliInputStream(new ByteBufferBackedInputStream(in)), out, workspace);
    } finally {
      workspace.releaseHeap(heapBytes);
    }
  }

  private static int lz4(ByteBuffer in, ByteBuffer out) {
    return LZ4Factory.safeInstance()
        .safeDecompressor()
        .decompress(in, 0, in.capacity(), out, 0, out.capacity());
  }

  /// Tries Hadoop's framing: blocks of an uncompressed size and length-prefixed chunks. Writers
  /// disagree on whether the deprecated codec LZ4 has it, and only an attempt can tell.
  private static boolean tryHadoopLz4(ByteBuffer in, ByteBuffer out) {
    int read = 0;
    int written = 0;
    try {
      while (read < in.capacity()) {
        int blockEnd = written + in.getInt(read);
        read += Integer.BYTES;
        while (written < blockEnd) {
          int length = in.getInt(read);
          written +=
              lz4(in.slice(read + Integer.BYTES, length), out.slice(written, blockEnd - written));
          read += Integer.BYTES + length;
        }
      }
      return written == out.capacity();
    } catch (LZ4Exception | IndexOutOfBoundsException e) {
      return false;
    }
  }
}
