package io.elanus.adapter.s3;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.DiskBudget;
import io.elanus.engine.storage.object.CloseShieldChannel;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectWriter;
import io.elanus.engine.storage.object.TempFiles;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.AwsCredentialsProvider;
import software.amazon.awssdk.auth.credentials.DefaultCredentialsProvider;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.awscore.retry.AwsRetryStrategy;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.checksums.ResponseChecksumValidation;
import software.amazon.awssdk.core.exception.RetryableException;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.exception.SdkServiceException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.core.sync.ResponseTransformer;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.retries.api.BackoffStrategy;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.BucketAlreadyExistsException;
import software.amazon.awssdk.services.s3.model.BucketAlreadyOwnedByYouException;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;
import software.amazon.awssdk.services.s3.model.NoSuchBucketException;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;

/// An [ObjectStore] on S3 or a compatible service that supports conditional writes.
///
/// Streamed content is staged in a temporary file and, if large, sent as a multipart upload. [#map]
/// downloads the object to a file that is unlinked once it is mapped. The AWS SDK retries service
/// and network failures, including a download that breaks off or stalls (rule R-29). Unlike the
/// local store, this one does not reject a key that is both an object and a directory.
///
/// It needs no permission outside the root path, except to create a missing bucket.
///
/// Thread-safe.
public final class S3ObjectStore implements ObjectStore {
  private static final int FORBIDDEN = 403;
  private static final int NOT_FOUND = 404;
  private static final int CONFLICT = 409;
  private static final int PRECONDITION_FAILED = 412;
  private static final int RANGE_NOT_SATISFIABLE = 416;
  private static final int CHUNK_BYTES = 64 << 10;
  private static final int MAX_ATTEMPTS = 5;

  private static final Set<String> WRONG_CREDENTIALS =
      Set.of("InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken", "ExpiredToken");

  /// Also applies to throttling, for which the SDK's own delays would outlast a read.
  private static final BackoffStrategy BACKOFF =
      BackoffStrategy.exponentialDelay(Duration.ofMillis(100), Duration.ofSeconds(1));

  static {
    // The JDK keeps only five idle connections per server, and parallel range reads need more.
    System.getProperties().putIfAbsent("http.maxConnections", "256");
  }

  private final S3Config config;
  private final TempFiles temp;
  private final S3Client client;
  private final S3FileUploader uploader;
  private final String root;
  private final Shared shared;
  private final boolean isForFlushes;

  /// The state that a store shares with its views.
  private record Shared(
      TempFiles temp,
      S3Client client,
      ImpatientHttpClient http,
      DiskBudget disk,
      AtomicLong failures) {}

  private S3ObjectStore(S3Config config, Shared shared, boolean isForFlushes) {
    this.config = config;
    this.shared = shared;
    this.isForFlushes = isForFlushes;
    this.temp = shared.temp;
    this.client = shared.client;
    this.uploader = new S3FileUploader(client, config.bucket());
    this.root = config.rootPath().isEmpty() ? "" : config.rootPath() + "/";
  }

  /// Opens the store and creates the bucket if necessary.
  ///
  /// @param directory a local directory reserved for temporary files; created if necessary
  /// @throws DbException IO_FAILED if the service is unreachable or denies access
  public static S3ObjectStore open(S3Config config, Path directory) {
    TempFiles temp = openTemp(directory);
    AwsCredentialsProvider credentials =
        config.useIam()
            ? DefaultCredentialsProvider.builder().build()
            : StaticCredentialsProvider.create(
                AwsBasicCredentials.create(config.accessKeyId(), config.secretAccessKey()));
    ImpatientHttpClient http = new ImpatientHttpClient(config);
    S3Client client =
        S3Client.builder()
            .endpointOverride(config.endpoint())
            .region(Region.of(config.region()))
            .credentialsProvider(credentials)
            .forcePathStyle(!config.useVirtualHost())
            .requestChecksumCalculation(RequestChecksumCalculation.WHEN_REQUIRED)
            .responseChecksumValidation(ResponseChecksumValidation.WHEN_REQUIRED)
            // Chunked signing copies each chunk.
            .serviceConfiguration(s3 -> s3.chunkedEncodingEnabled(false))
            .httpClient(http)
            .overrideConfiguration(calls ->
                calls.retryStrategy(
                    AwsRetryStrategy.standardRetryStrategy().toBuilder()
                        .maxAttempts(MAX_ATTEMPTS)
                        .backoffStrategy(BACKOFF)
                        .throttlingBackoffStrategy(BACKOFF)
                        // Its quota is smaller than one burst of parallel fetches.
                        .circuitBreakerEnabled(false)
                        .retryOnException(S3ObjectStore::isTransientConflict)
                        .build()))
            .build();
    Shared shared = new Shared(temp, client, http, new DiskBudget(), new AtomicLong());
    S3ObjectStore store = new S3ObjectStore(config, shared, /* isForFlushes= */ false);
    try {
      store.ensureBucket();
      return store;
    } catch (DbException e) {
      store.close();
      throw e;
    }
  }

  /// The local disk holds nothing durable, so an operator may have emptied it.
  private Path nextTempFile() {
    Path file = temp.next();
    file.toFile().getParentFile().mkdirs(); // Creating the file reports a failure.
    return file;
  }

  private static TempFiles openTemp(Path directory) {
    try {
      Files.createDirectories(directory);
      return TempFiles.open(directory);
    } catch (IOException e) {
      throw DbException.withMessageSuffix(
              ErrorCode.IO_FAILED, "temporary directory " + directory + " cannot be opened: " + e)
          .causedBy(e);
    }
  }

  /// Returns whether the failure is a retriable 409, caused by a concurrent request for the same
  /// key or, on services with real directories, the same directory.
  private static boolean isTransientConflict(Throwable failure) {
    return failure instanceof S3Exception rejected
        && rejected.statusCode() == CONFLICT
        && !(rejected instanceof BucketAlreadyOwnedByYouException)
        && !(rejected instanceof BucketAlreadyExistsException);
  }

  /// Lists the root path, because HeadBucket needs the permission to list the whole bucket, and its
  /// errors have no body that would tell their cause.
  private void ensureBucket() {
    try {
      firstKeyWith(root);
    } catch (SdkException e) {
      if (statusOf(e) != NOT_FOUND) {
        throw ioFailed(describeOpenFailure(e), e);
      }
      try {
        client.createBucket(request -> request.bucket(config.bucket()));
      } catch (SdkException rejected) {
        if (statusOf(rejected) != CONFLICT) {
          throw ioFailed(
              "the bucket does not exist and cannot be created; create it, or correct its name",
              rejected);
        }
      }
    }
  }

  private String describeOpenFailure(SdkException e) {
    String code =
        e instanceof S3Exception rejected && rejected.awsErrorDetails() != null
            ? String.valueOf(rejected.awsErrorDetails().errorCode())
            : "";
    if (WRONG_CREDENTIALS.contains(code)) {
      return "the credentials are wrong or have expired";
    }
    return code.equals("AccessDenied")
        ? "the location is wrong, or the credentials lack s3:ListBucket for the prefix '%s'"
            .formatted(root)
        : "opening";
  }

  /// Returns the lowest key that starts with `prefix`, or null if there is none.
  private @Nullable String firstKeyWith(String prefix) {
    List<S3Object> found =
        client
            .listObjectsV2(request -> request.bucket(config.bucket()).prefix(prefix).maxKeys(1))
            .contents();
    return found.isEmpty() ? null : found.getFirst().key();
  }

  /// Sends a request that reads `s3Key`, and turns a 403 for a missing key into a 404. S3 hides
  /// from a caller who may not list the whole bucket whether a key exists, but a listing reveals
  /// it.
  private <T> T read(String s3Key, Supplier<T> request) {
    try {
      return request.get();
    } catch (SdkException e) {
      if (statusOf(e) != FORBIDDEN) {
        throw e;
      }
      if (!s3Key.equals(firstKeyWith(s3Key))) {
        throw S3Exception.builder().statusCode(NOT_FOUND).message("no such key").cause(e).build();
      }
    }
    return request.get(); // The object may have been stored in between.
  }

  /// Asks for an object that exists, because a missing one can cost a listing.
  @Override
  public void probe() {
    size(ObjectKeys.IDENTITY);
  }

  /// Returns the HTTP status, or 0 for a client-side failure.
  private static int statusOf(SdkException e) {
    return e instanceof SdkServiceException service ? service.statusCode() : 0;
  }

  @Override
  public long failedRequests() {
    return shared.failures.get();
  }

  @Override
  public Map<String, ? extends Number> requestCounts() {
    return shared.http.requests();
  }

  /// Counts a failure, and returns an IO_FAILED error that is retriable unless the status is 4xx.
  private DbException ioFailed(String operation, SdkException e) {
    shared.failures.incrementAndGet();
    boolean rejected = statusOf(e) >= 400 && statusOf(e) < 500;
    String reason =
        e instanceof NoSuchBucketException
            ? "the bucket is missing"
            : String.valueOf(e.getMessage());
    DbException error =
        DbException.withMessageSuffix(
                ErrorCode.IO_FAILED, config + ": " + operation + ": " + reason)
            .causedBy(e);
    return rejected ? error : error.asRetriable();
  }

  private String keyOf(String key) {
    return root + ObjectKeys.validate(key);
  }

  private <T> T call(String key, String operation, Supplier<T> request) {
    try {
      return request.get();
    } catch (SdkException e) {
      if (statusOf(e) == NOT_FOUND && !(e instanceof NoSuchBucketException)) {
        throw ObjectKeys.notFound(key).causedBy(e);
      }
      throw ioFailed(operation + " object " + key, e);
    }
  }

  @Override
  public void put(String key, ByteBuffer content) {
    String s3Key = keyOf(key);
    call(
        key,
        "storing",
        () ->
            client.putObject(
                request -> request.bucket(config.bucket()).key(s3Key), bodyOf(content)));
  }

  /// The factories of the SDK copy the content.
  private static RequestBody bodyOf(ByteBuffer content) {
    return content.hasArray()
        ? RequestBody.fromContentProvider(
            () ->
                new ByteArrayInputStream(
                    content.array(),
                    content.arrayOffset() + content.position(),
                    content.remaining()),
            content.remaining(),
            "application/octet-stream")
        : RequestBody.fromRemainingByteBuffer(content.duplicate());
  }

  @Override
  public void put(String key, ObjectWriter writer) {
    String s3Key = keyOf(key);
    Path file = nextTempFile();
    try {
      try (FileChannel out =
          FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
        DiskBudget disk = shared.disk;
        writer.writeTo(
            new CloseShieldChannel(out, isForFlushes ? disk.forFlush() : disk.forTask()));
      }
      call(
          key,
          "storing",
          () -> {
            uploader.upload(s3Key, file);
            return true;
          });
    } catch (IOException e) {
      throw DbException.withMessageSuffix(ErrorCode.IO_FAILED, "writing object " + key + ": " + e)
          .causedBy(e);
    } finally {
      shared.disk.release(file.toFile().length());
      TempFiles.discard(file);
    }
  }

  /// Uses `If-None-Match: *`. A 409 indicates a concurrent writer, so the request is retried until
  /// that writer has succeeded or failed.
  @Override
  public boolean putIfAbsent(String key, ByteBuffer content) {
    String s3Key = keyOf(key);
    while (true) {
      try {
        // MinIO closes the connection after a failed precondition, so it must not return to the
        // pool.
        client.putObject(
            request ->
                request
                    .bucket(config.bucket())
                    .key(s3Key)
                    .ifNoneMatch("*")
                    .overrideConfiguration(call -> call.putHeader("Connection", "close")),
            RequestBody.fromRemainingByteBuffer(content.duplicate()));
        return true;
      } catch (SdkException e) {
        if (statusOf(e) == PRECONDITION_FAILED) {
          return false;
        }
        if (statusOf(e) != CONFLICT) {
          throw ioFailed("storing object " + key, e);
        }
      }
    }
  }

  @Override
  public byte[] get(String key) {
    return download(key, /* range= */ null, InputStream::readAllBytes);
  }

  /// Consumes the body of a response. It starts over with each attempt.
  private interface BodyReader<T> {
    T read(InputStream body) throws IOException;
  }

  /// Reads the body as a part of the request, so that the SDK's retries cover it.
  private <T> T download(String key, @Nullable String range, BodyReader<T> reader) {
    String s3Key = keyOf(key);
    ResponseTransformer<GetObjectResponse, T> transformer =
        (_, body) -> {
          try {
            return reader.read(body);
          } catch (IOException e) {
            throw RetryableException.create(e.toString(), e);
          }
        };
    return call(
        key,
        "reading",
        () ->
            read(
                s3Key,
                () ->
                    client.getObject(
                        request -> request.bucket(config.bucket()).key(s3Key).range(range),
                        transformer)));
  }

  @Override
  public void readInto(String key, long offset, MemorySegment target) {
    long length = target.byteSize();
    // An HTTP range can express neither case, so only the bounds are checked.
    if (length == 0 || offset < 0) {
      long size = size(key).orElseThrow(() -> ObjectKeys.notFound(key));
      if (offset < 0 || offset > size) {
        throw ObjectKeys.beyondEnd(key, offset, length, size);
      }
      return;
    }
    String range = "bytes=" + offset + "-" + (offset + length - 1);
    long done;
    try {
      done = download(key, range, body -> copy(body, target));
    } catch (DbException e) {
      if (e.getCause() instanceof SdkException cause && statusOf(cause) == RANGE_NOT_SATISFIABLE) {
        throw ObjectKeys.beyondEnd(key, offset, length, size(key).orElse(0)).causedBy(e);
      }
      throw e;
    }
    if (done < length) {
      throw ObjectKeys.beyondEnd(key, offset, length, offset + done);
    }
  }

  /// Fills `target` as far as the stream goes, and returns the number of bytes.
  private static long copy(InputStream in, MemorySegment target) throws IOException {
    byte[] chunk = new byte[(int) Math.min(CHUNK_BYTES, target.byteSize())];
    long done = 0;
    int count;
    do {
      count = in.readNBytes(chunk, 0, (int) Math.min(chunk.length, target.byteSize() - done));
      MemorySegment.copy(MemorySegment.ofArray(chunk), 0, target, done, count);
      done += count;
    } while (count > 0);
    return done;
  }

  @Override
  public MemorySegment map(String key, Arena arena) {
    Path file = nextTempFile();
    try {
      try (FileChannel channel =
          FileChannel.open(
              file,
              StandardOpenOption.CREATE_NEW,
              StandardOpenOption.READ,
              StandardOpenOption.WRITE)) {
        OutputStream out = Channels.newOutputStream(new CloseShieldChannel(channel));
        download(
            key,
            /* range= */ null,
            body -> {
              channel.truncate(0);
              return body.transferTo(out);
            });
        return channel.map(FileChannel.MapMode.READ_ONLY, 0, channel.size(), arena);
      }
    } catch (IOException e) {
      throw DbException.withMessageSuffix(ErrorCode.IO_FAILED, "copying object " + key + ": " + e)
          .causedBy(e)
          .asRetriable();
    } finally {
      TempFiles.discard(file);
    }
  }

  @Override
  public ObjectStore bucket() {
    return new S3ObjectStore(config.withLocation(config.address(), ""), shared, isForFlushes);
  }

  @Override
  public ObjectStore forFlushes() {
    return new S3ObjectStore(config, shared, /* isForFlushes= */ true);
  }

  @Override
  public DiskBudget stagingDisk() {
    return shared.disk;
  }

  @Override
  public List<ObjectStat> list(String prefix) {
    String s3Key = root + ObjectKeys.validatePrefix(prefix);
    List<ObjectStat> found = new ArrayList<>();
    try {
      for (S3Object object :
          client
              .listObjectsV2Paginator(request -> request.bucket(config.bucket()).prefix(s3Key))
              .contents()) {
        if (!object.key().endsWith("/")) {
          found.add(new ObjectStat(object.key().substring(root.length()), object.size()));
        }
      }
    } catch (SdkException e) {
      throw ioFailed("listing objects under " + prefix, e);
    }
    found.sort(Comparator.comparing(ObjectStat::key));
    return found;
  }

  @Override
  public boolean delete(String key) {
    // DeleteObject does not report whether the object existed.
    boolean exists = exists(key);
    if (exists) {
      deleteListed(key);
    }
    return exists;
  }

  @Override
  public void deleteListed(String key) {
    String s3Key = keyOf(key);
    try {
      client.deleteObject(request -> request.bucket(config.bucket()).key(s3Key));
    } catch (SdkException e) {
      if (statusOf(e) != NOT_FOUND) {
        throw ioFailed("deleting object " + key, e);
      }
    }
  }

  @Override
  public OptionalLong size(String key) {
    String s3Key = keyOf(key);
    try {
      return OptionalLong.of(
          read(
                  s3Key,
                  () -> client.headObject(request -> request.bucket(config.bucket()).key(s3Key)))
              .contentLength());
    } catch (SdkException e) {
      if (statusOf(e) == NOT_FOUND && !(e instanceof NoSuchBucketException)) {
        return OptionalLong.empty();
      }
      throw ioFailed("reading size of object " + key, e);
    }
  }

  @Override
  public void close() {
    client.close();
    temp.close();
  }
}
