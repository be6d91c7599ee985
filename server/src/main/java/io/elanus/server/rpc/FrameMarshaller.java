package io.elanus.server.rpc;

import io.elanus.base.error.DbException;
import io.elanus.frontend.grpc.MethodMessages;
import io.grpc.Drainable;
import io.grpc.KnownLength;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;

/// Copies frames to and from gRPC's buffers without an intermediate buffer. A frame is a heap
/// buffer that starts at index 0 of its array and ends at its limit.
final class FrameMarshaller implements MethodMessages.OpaqueMarshaller<ByteBuffer> {
  @Override
  public ByteBuffer errorResponse(DbException error) {
    return InternalFrames.writeFailure(error);
  }

  @Override
  public InputStream stream(ByteBuffer frame) {
    return new FrameStream(frame);
  }

  @Override
  public ByteBuffer parse(InputStream stream) {
    try {
      // A request is in an array already. The size of a compressed response is bounded by gRPC.
      if (stream instanceof ByteArrayInputStream || !(stream instanceof KnownLength)) {
        return ByteBuffer.wrap(stream.readAllBytes());
      }
      byte[] frame = new byte[stream.available()];
      return ByteBuffer.wrap(frame, 0, stream.readNBytes(frame, 0, frame.length));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static final class FrameStream extends ByteArrayInputStream
      implements Drainable, KnownLength {
    FrameStream(ByteBuffer frame) {
      super(frame.array(), frame.arrayOffset(), frame.limit());
    }

    @Override
    public int drainTo(OutputStream target) throws IOException {
      int length = count - pos;
      target.write(buf, pos, length);
      pos = count;
      return length;
    }
  }
}
