package io.elanus.it.fuzz;

import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor.JavaType;
import com.google.protobuf.Message;
import com.google.protobuf.WireFormat;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.PrototypeMarshaller;
import io.grpc.Status;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/// Sends generated gRPC requests, including invalid protobuf, and reports unexpected statuses.
///
/// Not thread-safe. Findings are reported from gRPC's threads.
final class GrpcFuzzer {
  private static final MethodDescriptor.Marshaller<byte[]> BYTES =
      new MethodDescriptor.Marshaller<>() {
        @Override
        public InputStream stream(byte[] value) {
          return new ByteArrayInputStream(value);
        }

        @Override
        public byte[] parse(InputStream stream) {
          try {
            return stream.readAllBytes();
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        }
      };

  /// The size of a message bomb, which compresses to very little but would parse into over a
  /// gigabyte of objects.
  private static final int BOMB_BYTES = 16 << 20;

  private final ManagedChannel channel;
  private final FuzzFindings findings;
  private final List<MethodDescriptor<?, ?>> methods =
      List.copyOf(MilvusServiceGrpc.getServiceDescriptor().getMethods());

  GrpcFuzzer(ManagedChannel channel, FuzzFindings findings) {
    this.channel = channel;
    this.findings = findings;
  }

  /// Truncates a value to stay within gRPC's header limit of 8 KiB.
  private static String truncateHeader(String header) {
    return header.substring(0, Math.min(4000, header.length()));
  }

  private static Message prototype(MethodDescriptor.Marshaller<?> marshaller) {
    return (Message)
        Objects.requireNonNull(((PrototypeMarshaller<?>) marshaller).getMessagePrototype());
  }

  /// Returns a request filled with empty sub-messages, or an empty request if the type has no
  /// suitable repeated field. With a field number below 16, each sub-message takes two bytes: its
  /// tag and a length of zero.
  private static byte[] messageBomb(Message empty) {
    byte[] request = new byte[BOMB_BYTES];
    for (FieldDescriptor field : empty.getDescriptorForType().getFields()) {
      if (field.isRepeated() && field.getJavaType() == JavaType.MESSAGE && field.getNumber() < 16) {
        for (int i = 0; i < request.length; i += 2) {
          request[i] = (byte) (field.getNumber() << 3 | WireFormat.WIRETYPE_LENGTH_DELIMITED);
        }
        return request;
      }
    }
    return empty.toByteArray();
  }

  /// Sends one request and returns a future that completes when the call closes.
  CompletableFuture<?> send(FuzzValues values) {
    MethodDescriptor<?, ?> method = values.pick(methods);
    Message empty = prototype(method.getRequestMarshaller());
    byte[] valid = new ProtoGenerator(values).request(empty).toByteArray();
    boolean isBomb = values.oneIn(200);
    byte[] request = isBomb ? messageBomb(empty) : values.oneIn(20) ? values.mutated(valid) : valid;
    Metadata headers = new Metadata();
    if (values.oneIn(20)) {
      headers.put(
          Metadata.Key.of("dbname", Metadata.ASCII_STRING_MARSHALLER),
          values.stringFor("db").replaceAll("[^ -~]", "?").transform(GrpcFuzzer::truncateHeader));
    }
    CompletableFuture<?> ended = new CompletableFuture<>();
    ClientCall<byte[], byte[]> call =
        channel.newCall(
            method.toBuilder(BYTES, BYTES).build(),
            isBomb ? CallOptions.DEFAULT.withCompression("gzip") : CallOptions.DEFAULT);
    call.start(
        new ClientCall.Listener<>() {
          @Override
          public void onClose(Status status, Metadata trailers) {
            checkStatus(method, request, status);
            ended.complete(null);
          }
        },
        headers);
    call.request(1000);
    call.sendMessage(request);
    if (values.oneIn(100)) {
      call.cancel("cancelled by the fuzzer", null);
    } else {
      call.halfClose();
    }
    return ended;
  }

  private void checkStatus(MethodDescriptor<?, ?> method, byte[] request, Status status) {
    String description = String.valueOf(status.getDescription());
    switch (status.getCode()) {
      case UNKNOWN, INTERNAL, DATA_LOSS, UNAVAILABLE, ABORTED -> {
        if (!description.startsWith("grpc: error unmarshalling request")) {
          findings.add(
              method.getBareMethodName() + ": " + status.getCode() + " " + description,
              ProtoGenerator.describe(prototype(method.getRequestMarshaller()), request));
        }
      }
      default -> {}
    }
  }
}
