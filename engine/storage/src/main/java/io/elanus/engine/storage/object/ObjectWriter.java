package io.elanus.engine.storage.object;

import java.io.IOException;
import java.nio.channels.WritableByteChannel;

/// Streams the content of an object to [ObjectStore#put(String, ObjectWriter)].
@FunctionalInterface
public interface ObjectWriter {
  /// Writes the entire object sequentially. If this method throws, nothing is stored.
  ///
  /// @param out the destination, which is valid only during the call and must not be closed
  void writeTo(WritableByteChannel out) throws IOException;
}
