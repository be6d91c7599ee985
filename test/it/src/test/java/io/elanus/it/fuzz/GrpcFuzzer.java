package io.elanus.it.fuzz;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor.JavaType;
import com.google.protobuf.Message;
import com.google.protobuf.WireFormat;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.newer.SchemasGrpc;
import io.elanus.wire.proto.newer.SnapshotsGrpc;
import io.elanus.wire.proto.replication.ReplicationGrpc;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.PrototypeMarshaller;
import io.grpc.ServiceDescriptor;
import io.grpc.Status;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.stub.MetadataUtils;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/// Sends generated gRPC requests, including invalid protobuf, and reports unexpected statuses.
///
/// Thread-safe. Findings are reported from gRPC's threads.
final class GrpcFuzzer {
  private static final int RESPONSE_BYTES = 256;
  private static final int SMALL_READ_BYTES = 256;

  /// The expected response to a series of wrong passwords.
  private static final String LOGIN_THROTTLED = "too many failed login attempts";

  /// Sends the given bytes, and keeps only the start of a response.
  private static final MethodDescriptor.Marshaller<byte[]> BYTES =
      new MethodDescriptor.Marshaller<>() {
        @Override
        public InputStream stream(byte[] value) {
          return new ByteArrayInputStream(value);
        }

        @Override
        public byte[] parse(InputStream stream) {
          try {
            return stream.readNBytes(RESPONSE_BYTES);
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
  private final List<MethodDescriptor<?, ?>> methods = allMethods();

  /// The methods with an example, whose requests get further than random ones.
  private final List<MethodDescriptor<?, ?>> dataMethods =
      methods.stream().filter(method -> ProtoGenerator.hasExample(requestOf(method))).toList();

  GrpcFuzzer(ManagedChannel channel, FuzzFindings findings) {
    this.channel = channel;
    this.findings = findings;
  }

  /// Returns the methods of the client port. Those added after Milvus 2.6 are declared in services
  /// of their own, but served as part of `MilvusService`.
  private static List<MethodDescriptor<?, ?>> allMethods() {
    List<MethodDescriptor<?, ?>> all = new ArrayList<>();
    all.addAll(MilvusServiceGrpc.getServiceDescriptor().getMethods());
    all.addAll(ReplicationGrpc.getServiceDescriptor().getMethods());
    all.addAll(HealthGrpc.getServiceDescriptor().getMethods());
    for (ServiceDescriptor newer :
        List.of(SchemasGrpc.getServiceDescriptor(), SnapshotsGrpc.getServiceDescriptor())) {
      for (MethodDescriptor<?, ?> method : newer.getMethods()) {
        String name = MilvusServiceGrpc.SERVICE_NAME + "/" + method.getBareMethodName();
        all.add(method.toBuilder().setFullMethodName(name).build());
      }
    }
    return all;
  }

  /// Truncates a value to stay within gRPC's header limit of 8 KiB.
  private static String truncateHeader(String header) {
    return header.substring(0, Math.min(4000, header.length()));
  }

  private static Message requestOf(MethodDescriptor<?, ?> method) {
    return (Message)
        Objects.requireNonNull(
            ((PrototypeMarshaller<?>) method.getRequestMarshaller()).getMessagePrototype());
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
    Message empty = requestOf(method);
    byte[] valid = new ProtoGenerator(values).request(empty).toByteArray();
    boolean isBomb = values.oneIn(200);
    byte[] request = isBomb ? messageBomb(empty) : values.oneIn(20) ? values.mutated(valid) : valid;
    Metadata headers = new Metadata();
    if (values.oneIn(20)) {
      headers.put(
          Metadata.Key.of("dbname", Metadata.ASCII_STRING_MARSHALLER),
          values.stringFor("db").replaceAll("[^ -~]", "?").transform(GrpcFuzzer::truncateHeader));
    }
    return new Call(method, request, isBomb).start(headers, CallOptions.DEFAULT, values.oneIn(100));
  }

  /// Returns a legal read whose parts have up to `partBytes` each.
  FuzzRequest read(FuzzValues values, int partBytes) {
    return call(new ReadGenerator(values, partBytes).request(), values.oneIn(8));
  }

  /// Returns the call of the method that takes `request`.
  FuzzRequest call(Message request, boolean isCompressed) {
    return new Call(methodOf(request), request.toByteArray(), isCompressed);
  }

  private MethodDescriptor<?, ?> methodOf(Message request) {
    return methods.stream()
        .filter(candidate -> requestOf(candidate).getClass().isInstance(request))
        .findFirst()
        .orElseThrow();
  }

  /// Returns a request for any method, one part of which has about `sizeBytes`.
  FuzzRequest amplified(FuzzValues values, int sizeBytes) {
    MethodDescriptor<?, ?> method = values.pick(values.oneIn(3) ? dataMethods : methods);
    Message request = new ProtoGenerator(values).request(requestOf(method));
    if (values.oneIn(4)) {
      // These reads have all options, which the other examples lack.
      request = new ReadGenerator(values, SMALL_READ_BYTES).request();
      method = methodOf(request);
    }
    return new Call(
        method,
        new ProtoAmplifier(values, sizeBytes).amplify(request).toByteArray(),
        values.oneIn(2));
  }

  /// Returns a stub for valid calls.
  MilvusServiceGrpc.MilvusServiceBlockingStub stub(
      String token, String database, Duration timeout) {
    Metadata headers = credentials(token);
    headers.put(Metadata.Key.of("dbname", Metadata.ASCII_STRING_MARSHALLER), database);
    return MilvusServiceGrpc.newBlockingStub(channel)
        .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers))
        .withDeadlineAfter(timeout);
  }

  private static Metadata credentials(String token) {
    Metadata headers = new Metadata();
    if (!token.isEmpty()) {
      headers.put(
          Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER),
          Base64.getEncoder().encodeToString(token.getBytes(StandardCharsets.UTF_8)));
    }
    return headers;
  }

  /// Returns whether a response starts with a status whose first field is not an error code.
  private static boolean isSuccess(byte[] response) {
    try {
      CodedInputStream in = CodedInputStream.newInstance(response);
      if (WireFormat.getTagWireType(in.readTag()) == WireFormat.WIRETYPE_LENGTH_DELIMITED
          && in.readRawVarint32() > 0) {
        in.readTag();
      }
      return in.getLastTag() != 1 << 3;
    } catch (IOException e) {
      return false;
    }
  }

  private final class Call implements FuzzRequest {
    private final MethodDescriptor<?, ?> method;
    private final byte[] request;
    private final boolean isCompressed;

    Call(MethodDescriptor<?, ?> method, byte[] request, boolean isCompressed) {
      this.method = method;
      this.request = request;
      this.isCompressed = isCompressed;
    }

    @Override
    public CompletableFuture<Boolean> send(String token, Duration timeout) {
      return start(
          credentials(token), CallOptions.DEFAULT.withDeadlineAfter(timeout), /* cancel= */ false);
    }

    CompletableFuture<Boolean> start(Metadata headers, CallOptions options, boolean cancel) {
      CompletableFuture<Boolean> ended = new CompletableFuture<>();
      ClientCall<byte[], byte[]> call =
          channel.newCall(
              method.toBuilder(BYTES, BYTES).build(),
              isCompressed ? options.withCompression("gzip") : options);
      call.start(
          new ClientCall.Listener<>() {
            private boolean succeeded;

            @Override
            public void onMessage(byte[] response) {
              succeeded = isSuccess(response);
            }

            @Override
            public void onClose(Status status, Metadata trailers) {
              checkStatus(Call.this, status);
              ended.complete(succeeded);
            }
          },
          headers);
      call.request(1000);
      call.sendMessage(request);
      if (cancel) {
        call.cancel("cancelled by the fuzzer", null);
      } else {
        call.halfClose();
      }
      return ended;
    }

    @Override
    public String name() {
      return String.valueOf(method.getBareMethodName());
    }

    @Override
    public String describe() {
      return ProtoGenerator.describe(requestOf(method), request);
    }
  }

  private void checkStatus(Call call, Status status) {
    String description = String.valueOf(status.getDescription());
    switch (status.getCode()) {
      case UNKNOWN, INTERNAL, DATA_LOSS, UNAVAILABLE, ABORTED -> {
        if (!description.startsWith("grpc: error unmarshalling request")
            && !description.contains(LOGIN_THROTTLED)) {
          findings.add(call.name() + ": " + status.getCode() + " " + description, call.describe());
        }
      }
      default -> {}
    }
  }
}
