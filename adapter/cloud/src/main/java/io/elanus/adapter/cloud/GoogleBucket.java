package io.elanus.adapter.cloud;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.api.client.http.AbstractInputStreamContent;
import com.google.api.client.http.ByteArrayContent;
import com.google.api.client.http.FileContent;
import com.google.api.client.http.HttpContent;
import com.google.api.client.http.HttpRequestInitializer;
import com.google.api.client.http.HttpResponseException;
import com.google.api.client.http.HttpStatusCodes;
import com.google.api.client.http.javanet.NetHttpTransport;
import com.google.api.client.json.gson.GsonFactory;
import com.google.api.services.storage.Storage;
import com.google.api.services.storage.StorageScopes;
import com.google.api.services.storage.model.Objects;
import com.google.api.services.storage.model.StorageObject;
import com.google.auth.http.HttpCredentialsAdapter;
import com.google.auth.oauth2.GoogleCredentials;
import com.google.auth.oauth2.ServiceAccountCredentials;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.remote.Bucket;
import io.elanus.engine.storage.remote.BucketConfig;
import io.elanus.engine.storage.remote.BucketException;
import io.elanus.engine.storage.remote.BucketException.Reason;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/// A bucket of Google Cloud Storage, accessed with its JSON API.
///
/// Thread-safe.
public final class GoogleBucket implements Bucket {
  /// Google's variable for the address of an emulator, to which no credentials are sent.
  private static final String EMULATOR = "STORAGE_EMULATOR_HOST";

  private static final String BINARY = "application/octet-stream";

  private static final int BUFFERED_BYTES = 16 << 10;

  /// The rate below which an upload counts as stalled.
  private static final int MIN_BYTES_PER_MS = 256;

  private final String bucket;
  private final @Nullable String project;
  private final Storage storage;
  private final Storage impatient;
  private final Requests requests = new Requests(GoogleBucket::reasonOf);

  /// Finds the credentials, which may ask the machine's metadata server, and creates a client.
  ///
  /// @throws DbException PARAMETER_INVALID if the credentials are missing or malformed
  public GoogleBucket(BucketConfig config, Map<String, String> environment) {
    String emulator = environment.getOrDefault(EMULATOR, "");
    String url;
    HttpRequestInitializer login;
    if (emulator.isEmpty()) {
      url = config.endpoint().toString();
      if (!config.useSsl() && !config.address().matches("(localhost|127\\.[\\d.]+)(:\\d+)?")) {
        throw Settings.invalid(
            "minio.useSSL", "set it to true, because each request carries an access token");
      }
      GoogleCredentials credentials = credentialsOf(config);
      login =
          new HttpCredentialsAdapter(credentials.createScoped(StorageScopes.DEVSTORAGE_READ_WRITE));
      this.project = credentials.getProjectId();
    } else {
      url = emulator.contains("://") ? emulator : "http://" + emulator;
      login = _ -> {};
      this.project = "emulator";
    }
    SSLContext tls = config.sslContext();
    NetHttpTransport transport =
        new NetHttpTransport.Builder()
            .setSslSocketFactory(tls == null ? null : tls.getSocketFactory())
            .build();
    this.bucket = config.bucket();
    this.storage = build(transport, url, login, config.requestTimeout());
    this.impatient = build(transport, url, login, config.firstDownloadTimeout());
  }

  private static GoogleCredentials credentialsOf(BucketConfig config) {
    if (!config.gcpCredentialJson().isEmpty()) {
      try {
        return ServiceAccountCredentials.fromStream(
            new ByteArrayInputStream(config.gcpCredentialJson().getBytes(UTF_8)));
      } catch (IOException | RuntimeException _) {
        // The library's message may quote the key.
        throw Settings.invalid(
            "minio.gcpCredentialJSON",
            "expected the content of the JSON key file of a service account");
      }
    }
    try {
      return GoogleCredentials.getApplicationDefault();
    } catch (IOException e) {
      throw DbException.invalid("found no credentials for Google Cloud Storage: " + e.getMessage())
          .causedBy(e);
    }
  }

  private static Storage build(
      NetHttpTransport transport, String url, HttpRequestInitializer login, Duration timeout) {
    int timeoutMs = Math.clamp(timeout.toMillis(), 1, Integer.MAX_VALUE);
    HttpRequestInitializer initializer =
        request -> {
          login.initialize(request);
          // The only retry is for the renewal of a rejected token.
          request.setConnectTimeout(timeoutMs).setReadTimeout(timeoutMs).setNumberOfRetries(1);
          request.setInterceptor(
              it -> it.setWriteTimeout(writeTimeoutMs(it.getContent(), timeoutMs)));
        };
    return new Storage.Builder(transport, GsonFactory.getDefaultInstance(), initializer)
        .setRootUrl(url)
        .setApplicationName("elanus")
        .build();
  }

  /// Returns the limit for writing a whole body, or 0 for none. The library enforces it with a
  /// thread per request, which a body that fits into the socket's buffer does not need.
  private static int writeTimeoutMs(@Nullable HttpContent body, int timeoutMs) throws IOException {
    long bytes = body == null ? 0 : body.getLength();
    return bytes <= BUFFERED_BYTES
        ? 0
        : Math.clamp(timeoutMs + bytes / MIN_BYTES_PER_MS, 1, Integer.MAX_VALUE);
  }

  private static Reason reasonOf(Exception failure) {
    if (failure instanceof HttpResponseException rejected) {
      Reason reason = Reason.of(rejected.getStatusCode());
      // Only a failed precondition proves that an object exists.
      if (rejected.getStatusCode() == HttpStatusCodes.STATUS_CODE_CONFLICT
          && !String.valueOf(rejected.getContent()).contains("bucket")) {
        return Reason.TRANSIENT;
      }
      // Only the text tells a missing bucket from a missing object.
      boolean namesBucket = String.valueOf(rejected.getContent()).contains("bucket does not exist");
      return (reason == Reason.NO_OBJECT && namesBucket) ? Reason.NO_BUCKET : reason;
    }
    // The library wraps the errors of the token service.
    for (Throwable cause = failure.getCause(); cause != null; cause = cause.getCause()) {
      if (cause instanceof HttpResponseException rejected
          && Reason.of(rejected.getStatusCode()) != Reason.TRANSIENT) {
        return Reason.WRONG_CREDENTIALS;
      }
    }
    return Reason.TRANSIENT;
  }

  @Override
  public String location() {
    return "Google Cloud Storage " + storage.getRootUrl() + bucket;
  }

  @Override
  public String listPermission() {
    return "storage.objects.list";
  }

  @Override
  public void checkAccess(String prefix) {
    try {
      requests.send(
          "list",
          _ -> storage.objects().list(bucket).setPrefix(prefix).setMaxResults(1L).execute());
    } catch (BucketException e) {
      throw e.reason() == Reason.NO_OBJECT
          ? new BucketException(Reason.NO_BUCKET, "no such bucket", e)
          : e;
    }
  }

  @Override
  public void create() {
    if (project == null) {
      throw new BucketException(
          Reason.REJECTED, "the credentials name no project", /* cause= */ null);
    }
    var created = new com.google.api.services.storage.model.Bucket().setName(bucket);
    requests.create(
        _ -> storage.buckets().insert(project, created).setDisableGZipContent(true).execute());
  }

  @Override
  public void put(String name, ByteBuffer content) {
    ByteArrayContent body = bodyOf(content);
    requests.send("put", _ -> insert(name, body).execute());
  }

  /// Streams the file in one request, which the service accepts for objects of any size.
  @Override
  public void put(String name, Path file) {
    requests.send("put", _ -> insert(name, new FileContent(BINARY, file.toFile())).execute());
  }

  @Override
  public boolean putIfAbsent(String name, ByteBuffer content) {
    ByteArrayContent body = bodyOf(content);
    return requests.create(_ -> insert(name, body).setIfGenerationMatch(0L).execute());
  }

  private static ByteArrayContent bodyOf(ByteBuffer content) {
    ByteBuffer heap =
        content.hasArray()
            ? content
            : ByteBuffer.allocate(content.remaining()).put(content.duplicate()).flip();
    return new ByteArrayContent(
        BINARY, heap.array(), heap.arrayOffset() + heap.position(), heap.remaining());
  }

  private Storage.Objects.Insert insert(String name, AbstractInputStreamContent content)
      throws IOException {
    Storage.Objects.Insert insert =
        storage.objects().insert(bucket, new StorageObject().setName(name), content);
    insert.setDisableGZipContent(true);
    insert.getMediaHttpUploader().setDirectUploadEnabled(true);
    return insert;
  }

  @Override
  public <T> T get(String name, @Nullable String range, BodyReader<T> reader) {
    return requests.send(
        "get",
        isFirst -> {
          Storage.Objects.Get get = (isFirst ? impatient : storage).objects().get(bucket, name);
          get.getRequestHeaders().setRange(range);
          // Sizes and ranges refer to the stored bytes, also if their encoding is gzip.
          get.setReturnRawInputStream(true);
          try (InputStream body = get.set("alt", "media").executeAsInputStream()) {
            return reader.read(body);
          }
        });
  }

  @Override
  public long size(String name) {
    return requests.send("head", _ -> sizeOf(storage.objects().get(bucket, name).execute()));
  }

  private static long sizeOf(StorageObject object) {
    return object.getSize() == null ? 0 : object.getSize().longValueExact();
  }

  @Override
  public List<ObjectStat> list(String prefix) {
    List<ObjectStat> found = new ArrayList<>();
    String token = null;
    do {
      Objects page = page(prefix, token);
      if (page.getItems() != null) {
        page.getItems().forEach(item -> found.add(new ObjectStat(item.getName(), sizeOf(item))));
      }
      token = page.getNextPageToken();
    } while (token != null && !token.isEmpty());
    return found;
  }

  private Objects page(String prefix, @Nullable String token) {
    return requests.send(
        "list",
        _ ->
            storage
                .objects()
                .list(bucket)
                .setPrefix(prefix)
                .setPageToken(token)
                .setFields("items(name,size),nextPageToken")
                .execute());
  }

  @Override
  public void delete(String name) {
    requests.send(
        "delete",
        _ -> {
          storage.objects().delete(bucket, name).execute();
          return true;
        });
  }

  @Override
  public Map<String, ? extends Number> requestCounts() {
    return requests.counts();
  }
}
