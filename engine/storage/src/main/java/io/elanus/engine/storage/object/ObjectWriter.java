package io.elanus.engine.storage.object;

import io.elanus.base.bytes.ByteSource;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;

/// Streams the content of an object to [ObjectStore#put(String, ObjectWriter)].
@FunctionalInterface
public interface ObjectWriter {
  /// Writes the entire object sequentially. If this method throws, nothing is stored.
  ///
  /// @param out the destination, which is valid only during the call and must not be closed
  void writeTo(WritableByteChannel out) throws IOException;

  /// Returns a writer that copies an object of `store`, a few megabytes at a time.
  static ObjectWriter copyOf(ObjectStore store, ObjectStat object) {
    return out -> {
      for (long offset = 0; offset < object.sizeBytes(); offset += ByteSource.CHUNK_BYTES) {
        writeFully(
            out,
            store.getRange(
                object.key(),
                offset,
                (int) Math.min(ByteSource.CHUNK_BYTES, object.sizeBytes() - offset)));
      }
    };
  }

  /// Writes all of `bytes`, which one call of the channel may not do.
  static void writeFully(WritableByteChannel out, byte[] bytes) throws IOException {
    for (ByteBuffer rest = ByteBuffer.wrap(bytes); rest.hasRemaining(); ) {
      out.write(rest);
    }
  }
}
