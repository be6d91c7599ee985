package io.elanus.frontend.grpc;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.Descriptors;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorText;
import io.elanus.wire.status.WireStatus;
import io.grpc.KnownLength;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.protobuf.ProtoMethodDescriptorSupplier;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/// Operations on the messages of any gRPC method, for the transport's admission control.
///
/// Thread-safe.
public final class MethodMessages {
  /// Clients accept 8 KB of trailers, in which a character takes up to nine bytes.
  private static final int MAX_DESCRIPTION_CHARS = 800;

  /// The marshaller of a method whose messages are not protobuf messages. Its service reserves the
  /// memory for a request and decodes it.
  public interface OpaqueMarshaller<T> extends MethodDescriptor.Marshaller<T> {
    /// Returns the response that reports `error`.
    T errorResponse(DbException error);
  }

  private MethodMessages() {}

  /// Returns whether the method uses an [OpaqueMarshaller].
  public static boolean isOpaque(MethodDescriptor<?, ?> method) {
    return method.getRequestMarshaller() instanceof OpaqueMarshaller;
  }

  /// Estimates the heap, in bytes, that parsing `request` allocates in addition to the array
  /// itself.
  ///
  /// @throws io.grpc.StatusRuntimeException INTERNAL, like [#parse], if it is malformed
  /// @throws DbException PARAMETER_INVALID if its names or options exceed their limits
  public static long estimateHeapBytes(MethodDescriptor<?, ?> method, byte[] request) {
    try {
      return RequestHeapEstimator.estimate(request, schemaOf(method).getInputType());
    } catch (IOException e) {
      throw malformed(e);
    }
  }

  /// Parses a request. The result may retain the array, so the caller must not modify it.
  ///
  /// @throws io.grpc.StatusRuntimeException INTERNAL with the parser's reason if it is malformed
  public static <Q> Q parse(MethodDescriptor<Q, ?> method, byte[] request) {
    try {
      return method.parseRequest(new OwnedBytes(request));
    } catch (RuntimeException e) {
      throw malformed(e.getCause() == null ? e : e.getCause());
    }
  }

  private static RuntimeException malformed(Throwable cause) {
    return Status.INTERNAL
        .withDescription("grpc: error unmarshalling request: " + cause.getMessage())
        .withCause(cause)
        .asRuntimeException();
  }

  /// Returns a response that carries `error`, or null if the method's response has no Milvus
  /// status.
  public static <R> @Nullable R errorResponse(MethodDescriptor<?, R> method, DbException error) {
    if (method.getResponseMarshaller() instanceof OpaqueMarshaller<R> opaque) {
      return opaque.errorResponse(error);
    }
    Message status = WireStatus.of(error, "");
    Descriptors.Descriptor type = schemaOf(method).getOutputType();
    if (type.equals(status.getDescriptorForType())) {
      // Serializing and parsing yields an R without knowing its class.
      return method.parseResponse(status.toByteString().newInput());
    }
    for (Descriptors.FieldDescriptor field : type.getFields()) {
      if (field.getType() == Descriptors.FieldDescriptor.Type.MESSAGE
          && field.getMessageType().equals(status.getDescriptorForType())) {
        return method.parseResponse(
            DynamicMessage.newBuilder(type)
                .setField(field, status)
                .build()
                .toByteString()
                .newInput());
      }
    }
    return null;
  }

  /// Returns the encoded size of a response, which must be a protobuf message.
  public static int serializedBytes(Object response) {
    return ((Message) response).getSerializedSize();
  }

  /// Abbreviates the description of a status, which may quote client input, to fit in the trailers.
  public static Status abbreviate(Status status) {
    String description = status.getDescription();
    return description == null
        ? status
        : status.withDescription(ErrorText.abbreviate(description, MAX_DESCRIPTION_CHARS));
  }

  private static Descriptors.MethodDescriptor schemaOf(MethodDescriptor<?, ?> method) {
    return ((ProtoMethodDescriptorSupplier) requireNonNull(method.getSchemaDescriptor()))
        .getMethodDescriptor();
  }

  /// Returns its array instead of a copy, so that the columns of an insert can be views of it.
  private static final class OwnedBytes extends ByteArrayInputStream implements KnownLength {
    OwnedBytes(byte[] request) {
      super(request);
    }

    @Override
    public synchronized byte[] readAllBytes() {
      if (pos > 0) {
        return super.readAllBytes();
      }
      pos = count;
      return buf;
    }
  }
}
