package io.elanus.frontend.grpc.interceptor;

import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorText;
import io.elanus.base.time.Clock;
import io.elanus.frontend.accesslog.AccessLog;
import io.elanus.frontend.accesslog.AccessLogEntry;
import io.elanus.frontend.grpc.convert.BulkRequest;
import io.elanus.frontend.grpc.convert.PrincipalFields;
import io.elanus.wire.access.PrincipalClaim;
import io.elanus.wire.proto.common.KeyValuePair;
import io.elanus.wire.proto.milvus.HybridSearchRequest;
import io.elanus.wire.status.WireStatus;
import io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import io.grpc.Grpc;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Writes an access log entry for every completed or cancelled call. Must run after
/// [CallContextInterceptor], and before [AuthenticationInterceptor] so that rejected calls are
/// logged too.
///
/// Thread-safe.
public final class AccessLogInterceptor implements ServerInterceptor {
  private static final Metadata.Key<String> USER_AGENT =
      Metadata.Key.of("user-agent", Metadata.ASCII_STRING_MARSHALLER);

  /// The fields that name an object or the kind of a change. None of them holds a secret.
  private static final Pattern NAMING_FIELD =
      Pattern.compile(
          "(?i)(?!(db_name|collection_names?)$)(.*names?|.*resource_group|alias|type|(collection|job)_?id)");

  private static final String ENTITY = "Entity";
  private static final int MAX_TARGETS = 100;

  private final AccessLog log;
  private final Clock clock;

  public AccessLogInterceptor(AccessLog log, Clock clock) {
    this.log = log;
    this.clock = clock;
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    if (!log.isEnabled()) {
      return next.startCall(call, headers);
    }
    LoggedCall<Q, R> loggedCall = new LoggedCall<>(call, headers);
    return new SimpleForwardingServerCallListener<>(next.startCall(loggedCall, headers)) {
      @Override
      public void onMessage(Q message) {
        loggedCall.request = message instanceof BulkRequest<?> bulk ? bulk.message() : message;
        super.onMessage(message);
      }

      @Override
      public void onCancel() {
        loggedCall.logOnce(Status.CANCELLED);
        super.onCancel();
      }
    };
  }

  /// Records the request and the response of a call.
  private final class LoggedCall<Q, R> extends SimpleForwardingServerCall<Q, R> {
    private final AccessLogEntry.Client client;

    /// The database in the call's metadata. Captured now, because the call may end outside its gRPC
    /// context.
    private final String database = CallContextInterceptor.database("");

    private final AtomicBoolean logged = new AtomicBoolean();
    private final long startedMs = clock.wallMs();
    private final long startedNanos = clock.nanoTime();
    private volatile @Nullable Object request;
    private volatile @Nullable Object response;

    LoggedCall(ServerCall<Q, R> call, Metadata headers) {
      super(call);
      Object address = call.getAttributes().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR);
      String agent = headers.get(USER_AGENT);
      this.client =
          new AccessLogEntry.Client(
              AuthenticationInterceptor.claimedUser(headers),
              address == null ? "" : "tcp-" + address.toString().replace("/", ""),
              agent == null ? "" : agent,
              CallContextInterceptor.current().requestId());
    }

    @Override
    public void sendMessage(R message) {
      response = message;
      super.sendMessage(message);
    }

    @Override
    public void close(Status status, Metadata trailers) {
      logOnce(status);
      super.close(status, trailers);
    }

    /// Logs only the first outcome, because a cancelled call is also closed.
    private void logOnce(Status status) {
      if (!logged.compareAndSet(false, true)) {
        return;
      }
      String requestDatabase = fieldValue(request, "db_name");
      log.write(
          new AccessLogEntry(
              String.valueOf(getMethodDescriptor().getBareMethodName()),
              client,
              outcome(status, response),
              startedMs,
              clock.nanoTime() - startedNanos,
              name ->
                  name.equals("db_name") && requestDatabase.isEmpty()
                      ? database
                      : fieldValue(request, name)));
    }
  }

  private static AccessLogEntry.Outcome outcome(Status status, @Nullable Object response) {
    int size = response instanceof Message message ? message.getSerializedSize() : 0;
    if (!status.isOk()) {
      String reason = String.valueOf(status.getDescription());
      return new AccessLogEntry.Outcome(
          "Grpc" + status.getCode(), /* code= */ 0, reason, /* inputError= */ false, size);
    }
    io.elanus.wire.proto.common.Status responseStatus = statusOf(response);
    return new AccessLogEntry.Outcome(
        responseStatus.getCode() == 0 ? "Successful" : "Failed",
        responseStatus.getCode(),
        responseStatus.getReason(),
        responseStatus.getExtraInfoMap().containsKey("is_input_error"),
        size);
  }

  /// Returns the Milvus status of a response, or success if it has none.
  private static io.elanus.wire.proto.common.Status statusOf(@Nullable Object response) {
    if (response instanceof io.elanus.wire.proto.common.Status status) {
      return status;
    }
    if (response instanceof Message message) {
      FieldDescriptor field = message.getDescriptorForType().findFieldByName("status");
      if (field != null
          && message.getField(field) instanceof io.elanus.wire.proto.common.Status status) {
        return status;
      }
    }
    return WireStatus.success();
  }

  /// Returns the field `name` of a request as a string, empty if there is no such field. For a
  /// hybrid search without the field, joins the values of its sub-searches.
  private static String fieldValue(@Nullable Object request, String name) {
    if (!(request instanceof Message message)) {
      return "";
    }
    return switch (name) {
      case AccessLogEntry.TARGET -> targetsOf(message).collect(Collectors.joining(" "));
      case AccessLogEntry.PRINCIPAL -> claimOf(message).principal();
      case AccessLogEntry.SKIP_POLICIES -> Boolean.toString(claimOf(message).skipsPolicies());
      default -> declaredValue(message, name);
    };
  }

  private static PrincipalClaim claimOf(Message request) {
    try {
      return PrincipalFields.read(request);
    } catch (DbException _) {
      return PrincipalClaim.NONE; // The outcome of the call says why it is invalid.
    }
  }

  /// Returns the names in a request, and in its messages such as `RoleEntity`, as `key=value`.
  private static Stream<String> targetsOf(Message message) {
    String type = message.getDescriptorForType().getName();
    return message.getDescriptorForType().getFields().stream()
        .flatMap(field -> {
          if (field.getJavaType() == FieldDescriptor.JavaType.MESSAGE) {
            return field.getMessageType().getName().endsWith(ENTITY)
                ? valuesOf(message, field).flatMap(entity -> targetsOf((Message) entity))
                : Stream.empty();
          }
          boolean isInEntity = type.endsWith(ENTITY);
          String name = field.getName();
          if (!NAMING_FIELD.matcher(name).matches() && !(isInEntity && name.equals("db_name"))) {
            return Stream.empty();
          }
          String key =
              isInEntity && name.equals("name")
                  ? type.replace(ENTITY, "").toLowerCase(Locale.ROOT)
                  : name;
          return valuesOf(message, field)
              .map(value -> key + "=" + ErrorText.abbreviate(value.toString()));
        })
        .limit(MAX_TARGETS);
  }

  /// Leaves out absent values, except those of an enum, whose default has a meaning.
  private static Stream<?> valuesOf(Message message, FieldDescriptor field) {
    if (field.isRepeated()) {
      return ((List<?>) message.getField(field)).stream().limit(MAX_TARGETS);
    }
    return message.hasField(field) || field.getJavaType() == FieldDescriptor.JavaType.ENUM
        ? Stream.of(message.getField(field))
        : Stream.empty();
  }

  private static String declaredValue(Message message, String name) {
    FieldDescriptor field = message.getDescriptorForType().findFieldByName(name);
    if (field != null) {
      return format(message.getField(field));
    }
    return message instanceof HybridSearchRequest hybrid && !name.equals("collection_names")
        ? hybrid.getRequestsList().stream()
            .map(search -> ErrorText.abbreviate(fieldValue(search, name)))
            .collect(Collectors.joining(", "))
        : "";
  }

  private static String format(Object value) {
    return switch (value) {
      case List<?> values ->
          values.isEmpty()
              ? ""
              : values.stream()
                  .map(AccessLogInterceptor::format)
                  .collect(Collectors.joining(" ", "[", "]"));
      case KeyValuePair pair -> pair.getKey() + "=" + pair.getValue();
      default -> value.toString();
    };
  }
}
