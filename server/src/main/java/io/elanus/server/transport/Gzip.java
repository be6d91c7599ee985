package io.elanus.server.transport;

import io.grpc.Status;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.zip.GZIPInputStream;
import org.jspecify.annotations.Nullable;

/// Inflates compressed gRPC messages. Failures are thrown as gRPC statuses.
final class Gzip {
  private Gzip() {}

  /// Returns the size of the inflated message without retaining it, or -1 if it exceeds `maxBytes`.
  static int inflatedSize(@Nullable String encoding, byte[] compressed, int maxBytes) {
    if (!"gzip".equals(encoding)) {
      throw Status.INTERNAL
          .withDescription("a compressed message needs grpc-encoding gzip")
          .asRuntimeException();
    }
    try (InputStream in = new GZIPInputStream(new ByteArrayInputStream(compressed))) {
      int size = (int) in.skip(maxBytes);
      return in.read() < 0 ? size : -1;
    } catch (IOException e) {
      throw corrupt(e);
    }
  }

  static byte[] inflate(byte[] compressed, int size) {
    try (InputStream in = new GZIPInputStream(new ByteArrayInputStream(compressed))) {
      byte[] message = new byte[size];
      in.readNBytes(message, 0, size);
      return message;
    } catch (IOException e) {
      throw corrupt(e);
    }
  }

  private static RuntimeException corrupt(IOException cause) {
    return Status.INTERNAL
        .withDescription("grpc: failed to decompress the received message: " + cause.getMessage())
        .asRuntimeException();
  }
}
