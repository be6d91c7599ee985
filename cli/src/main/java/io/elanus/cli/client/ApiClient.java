package io.elanus.cli.client;

import com.google.protobuf.Message;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.common.ingest.ExactJson;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.wire.access.PrincipalClaim;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.ListDatabasesRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc.MilvusServiceBlockingStub;
import io.elanus.wire.proto.milvus.ShowCollectionsRequest;
import io.elanus.wire.status.WireStatus;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ChannelCredentials;
import io.grpc.ClientInterceptors;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.TlsChannelCredentials;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.net.URI;
import java.net.UnknownHostException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.channels.UnresolvedAddressException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// A blocking client of one server, over gRPC and REST. It repeats a request that was rejected
/// because of overload, and throws [CommandException] for every other failure.
///
/// Thread-safe.
public final class ApiClient implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofMinutes(10);
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(10);
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(50), Duration.ofSeconds(5));
  private static final Pattern NOT_TLS =
      Pattern.compile("not an SSL/TLS record|(?i)unrecognized (SSL message|record version)");

  /// gRPC logs a stack trace for failures that a command reports itself. The field keeps the
  /// logger, and with it the level, from being collected.
  private static final Logger CHANNEL_LOG = Logger.getLogger("io.grpc.internal.ManagedChannelImpl");

  private static final int MAX_RETRIES = 60;
  private static final int MAX_RESPONSE_BYTES = 1 << 30;

  /// Detects a server that vanishes during a call that may take hours.
  private static final long KEEPALIVE_SECONDS = 60;

  private final Endpoint endpoint;
  private final String tokenOption;
  private final String requestPrefix;
  private final PrincipalClaim claim;
  private final AtomicLong requests = new AtomicLong();

  /// The client whose connections this one uses, or null if it has its own.
  private final @Nullable ApiClient owner;

  private @Nullable ManagedChannel channel;
  private @Nullable HttpClient http;

  /// Creates a client that connects on its first request.
  ///
  /// @param tokenOption the option that sets the token, such as `--token`, for error messages
  public ApiClient(Endpoint endpoint, String tokenOption) {
    this(endpoint, tokenOption, /* requestPrefix= */ "", PrincipalClaim.NONE, /* owner= */ null);
  }

  private ApiClient(
      Endpoint endpoint,
      String tokenOption,
      String requestPrefix,
      PrincipalClaim claim,
      @Nullable ApiClient owner) {
    this.claim = claim;
    this.endpoint = endpoint;
    this.tokenOption = tokenOption;
    this.requestPrefix = requestPrefix;
    this.owner = owner;
  }

  /// Returns a view of this client whose calls have distinct request ids that begin with `prefix`.
  /// It need not be closed.
  ApiClient withRequestIds(String prefix) {
    return new ApiClient(endpoint, tokenOption, prefix, claim, this);
  }

  /// Returns a view of this client whose requests on rows make the claim `other`. It need not be
  /// closed.
  public ApiClient withClaim(PrincipalClaim other) {
    return new ApiClient(endpoint, tokenOption, requestPrefix, other, this);
  }

  /// Returns a new client of another server, with the same TLS files. The caller closes it.
  public ApiClient connectTo(String uri, String token, String tokenOption) {
    return new ApiClient(
        new Endpoint(
            Endpoint.parse(uri),
            token,
            endpoint.authorities(),
            endpoint.certificate(),
            endpoint.key()),
        tokenOption);
  }

  public URI uri() {
    return endpoint.uri();
  }

  public String token() {
    return endpoint.token();
  }

  /// Makes a gRPC call in `database` and returns its successful response.
  public <R extends Message> R call(String database, Function<MilvusServiceBlockingStub, R> call) {
    MilvusServiceBlockingStub stub = MilvusServiceGrpc.newBlockingStub(channel(database));
    return checked(() -> call.apply(stub.withDeadlineAfter(TIMEOUT)));
  }

  /// Calls `method` of any gRPC service and returns its successful response. `timeout` applies to
  /// each attempt.
  public <Q, R extends Message> R call(MethodDescriptor<Q, R> method, Q request, Duration timeout) {
    Channel authenticated = channel(DatabaseMeta.DEFAULT_NAME);
    return checked(() ->
        ClientCalls.blockingUnaryCall(
            authenticated, method, CallOptions.DEFAULT.withDeadlineAfter(timeout), request));
  }

  private Channel channel(String database) {
    Metadata headers = new Metadata();
    // Milvus takes the database from this header for some calls, and from the request for others.
    headers.put(Metadata.Key.of("dbname", Metadata.ASCII_STRING_MARSHALLER), database);
    if (!endpoint.token().isEmpty()) {
      headers.put(
          Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER), encodedToken());
    }
    if (!requestPrefix.isEmpty()) {
      headers.put(
          Metadata.Key.of("client_request_id", Metadata.ASCII_STRING_MARSHALLER),
          requestPrefix + requests.incrementAndGet());
    }
    return ClientInterceptors.intercept(
        connection(),
        MetadataUtils.newAttachHeadersInterceptor(headers),
        new ClaimInterceptor(claim));
  }

  private <R extends Message> R checked(Supplier<R> call) {
    return retrying(() -> {
      try {
        R response = call.get();
        DbException error = WireStatus.toException(statusOf(response));
        if (error != null) {
          throw new CommandException(String.valueOf(error.getMessage()), error.code().number());
        }
        return response;
      } catch (StatusRuntimeException e) {
        throw translate(e);
      }
    });
  }

  private static Status statusOf(Message response) {
    return response instanceof Status status
        ? status
        : (Status) response.getField(response.getDescriptorForType().findFieldByName("status"));
  }

  private CommandException translate(StatusRuntimeException error) {
    String description = String.valueOf(error.getStatus().getDescription());
    return switch (error.getStatus().getCode()) {
      case UNAUTHENTICATED -> loginRequired();
      case PERMISSION_DENIED ->
          new CommandException(description, ErrorCode.PRIVILEGE_NOT_PERMITTED.number());
      case UNIMPLEMENTED ->
          new CommandException(uri() + ": " + description, ErrorCode.UNIMPLEMENTED.number());
      case DEADLINE_EXCEEDED -> new CommandException(uri() + " did not respond in time", error);
      case UNAVAILABLE -> unreachable(error);
      default -> new CommandException(uri() + ": " + error.getMessage(), error);
    };
  }

  private CommandException loginRequired() {
    return new CommandException(
        uri()
            + (endpoint.token().isEmpty() ? " requires a token" : " rejected the token")
            + "; pass USER:PASSWORD in "
            + tokenOption,
        ErrorCode.NEED_AUTHENTICATE.number());
  }

  private CommandException unreachable(Throwable error) {
    String reason = "connection refused";
    for (Throwable cause = error; cause != null; cause = cause.getCause()) {
      // The gRPC and HTTP clients describe the same failure in different words.
      String known =
          switch (cause) {
            case UnknownHostException _, UnresolvedAddressException _ -> "unknown host";
            case SSLException e when NOT_TLS.matcher(String.valueOf(e.getMessage())).find() ->
                "it does not use TLS; use http://";
            case SSLException e
                when e.toString().toLowerCase(Locale.ROOT).contains("certificate_required") ->
                "it requires a client certificate; pass --cert and --key";
            case CertificateException e ->
                "its certificate was rejected; check --ca and the host name ("
                    + e.getMessage()
                    + ")";
            default -> null;
          };
      if (known != null) {
        return new CommandException("cannot reach " + uri() + ": " + known, error);
      }
      reason = Objects.requireNonNullElse(cause.getMessage(), reason);
    }
    boolean isRefused = reason.toLowerCase(Locale.ROOT).contains("connection refused");
    String advice =
        isRefused
            ? "connection refused"
            : reason + "; check the port, and whether it needs http:// or https://";
    return new CommandException("cannot reach " + uri() + ": " + advice, error);
  }

  /// Returns the names of the server's databases, sorted.
  public List<String> databases() {
    return call(
            DatabaseMeta.DEFAULT_NAME,
            stub -> stub.listDatabases(ListDatabasesRequest.getDefaultInstance()))
        .getDbNamesList()
        .stream()
        .sorted()
        .toList();
  }

  /// Returns the names of the collections in `database`, sorted.
  public List<String> collections(String database) {
    return call(
            database,
            stub ->
                stub.showCollections(
                    ShowCollectionsRequest.newBuilder().setDbName(database).build()))
        .getCollectionNamesList()
        .stream()
        .sorted()
        .toList();
  }

  /// Calls a route of the REST API, such as `collections/list`, and returns the response's `data`.
  public JsonNode rest(String route, ObjectNode body) {
    return rest(route, body, HttpRequest.newBuilder());
  }

  /// Like [#rest] for a write. A retry completes it, and returns the result of all attempts.
  public JsonNode restOnce(String route, ObjectNode body) {
    String key = Long.toHexString(new SecureRandom().nextLong());
    return rest(route, body, HttpRequest.newBuilder().header("Idempotency-Key", key));
  }

  private JsonNode rest(String route, ObjectNode body, HttpRequest.Builder request) {
    if (route.startsWith("entities/") && !claim.equals(PrincipalClaim.NONE)) {
      body.put(RestCall.PRINCIPAL, claim.principal())
          .put(RestCall.SKIP_POLICIES, claim.skipsPolicies());
    }
    request
        .uri(uri().resolve("/v2/vectordb/" + route))
        .timeout(TIMEOUT)
        .header("Request-Timeout", Long.toString(TIMEOUT.toSeconds()))
        .header("Accept-Type-Allow-Int64", "true")
        .POST(HttpRequest.BodyPublishers.ofString(body.toString()));
    if (!endpoint.token().isEmpty()) {
      request.header("Authorization", "Basic " + encodedToken());
    }
    if (!requestPrefix.isEmpty()) {
      request.header("Client-Request-Id", requestPrefix + requests.incrementAndGet());
    }
    return retrying(() -> {
      JsonNode response = send(request.build());
      int code = response.path("code").asInt(-1);
      if (code != 0) {
        throw code == ErrorCode.NEED_AUTHENTICATE.number()
            ? loginRequired()
            : new CommandException(response.path("message").asString(""), code);
      }
      return response.path("data");
    });
  }

  private JsonNode send(HttpRequest request) {
    try {
      HttpResponse<String> response = http().send(request, HttpResponse.BodyHandlers.ofString());
      if (!response.body().startsWith("{")) {
        throw new CommandException(
            "%s responded with HTTP status %d; is it the client port of Elanus, and is that as new as this command?"
                .formatted(request.uri(), response.statusCode()));
      }
      return ExactJson.DOUBLE.read(response.body());
    } catch (IOException | JacksonException e) {
      throw unreachable(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CommandException("interrupted", e);
    }
  }

  private static <T> T retrying(Supplier<T> request) {
    for (int retries = 0; ; retries++) {
      try {
        return request.get();
      } catch (CommandException e) {
        if (retries == MAX_RETRIES
            || !(e.is(ErrorCode.RATE_LIMIT) || e.is(ErrorCode.TOO_MANY_REQUESTS))) {
          throw e;
        }
        pause(BACKOFF.delay(retries));
      }
    }
  }

  /// Blocks between two polls.
  public static void pause(Duration duration) {
    try {
      Thread.sleep(duration.toMillis());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CommandException("interrupted", e);
    }
  }

  private String encodedToken() {
    return Base64.getEncoder().encodeToString(endpoint.token().getBytes(StandardCharsets.UTF_8));
  }

  private synchronized ManagedChannel connection() {
    if (owner != null) {
      return owner.connection();
    }
    if (channel == null) {
      CHANNEL_LOG.setLevel(Level.SEVERE);
      // The address is the path of the target, where the brackets of IPv6 must be escaped.
      String address = uri().getAuthority().replace("[", "%5B").replace("]", "%5D");
      channel =
          Grpc.newChannelBuilder("dns:///" + address, credentials())
              .maxInboundMessageSize(MAX_RESPONSE_BYTES)
              .disableRetry()
              .keepAliveTime(KEEPALIVE_SECONDS, TimeUnit.SECONDS)
              .keepAliveTimeout(KEEPALIVE_SECONDS, TimeUnit.SECONDS)
              .build();
    }
    return channel;
  }

  private ChannelCredentials credentials() {
    if (!endpoint.usesTls()) {
      return InsecureChannelCredentials.create();
    }
    try {
      TlsChannelCredentials.Builder tls =
          TlsChannelCredentials.newBuilder().trustManager(endpoint.trustManagers());
      return (endpoint.certificate() == null ? tls : tls.keyManager(endpoint.keyManagers()))
          .build();
    } catch (IOException | GeneralSecurityException e) {
      throw new CommandException("cannot read the TLS files: " + e, e);
    }
  }

  private synchronized HttpClient http() {
    if (owner != null) {
      return owner.http();
    }
    if (http == null) {
      HttpClient.Builder builder =
          HttpClient.newBuilder()
              .version(HttpClient.Version.HTTP_1_1)
              .connectTimeout(CONNECT_TIMEOUT);
      try {
        SSLContext tls = SSLContext.getInstance("TLS");
        if (endpoint.usesTls()) {
          tls.init(endpoint.keyManagers(), endpoint.trustManagers(), null);
        } else {
          // Trusts nobody. The default context would spend time on parsing every root certificate.
          tls.init(null, new TrustManager[0], null);
        }
        builder.sslContext(tls);
      } catch (IOException | GeneralSecurityException e) {
        throw new CommandException("cannot read the TLS files: " + e, e);
      }
      http = builder.build();
    }
    return http;
  }

  @Override
  public synchronized void close() {
    if (channel != null) {
      channel.shutdownNow();
    }
    if (http != null) {
      http.shutdownNow();
    }
  }
}
