package io.elanus.adapter.s3;

import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.remote.Bucket;
import io.elanus.engine.storage.remote.BucketConfig;
import io.elanus.engine.storage.remote.BucketException;
import io.elanus.engine.storage.remote.BucketException.Reason;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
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

/// A bucket of S3 or of a compatible service that supports conditional writes. The AWS SDK repeats
/// failed requests.
///
/// Uploads have a `Content-MD5`, because a bucket with an Object Lock retention requires a
/// checksum, and not every service knows the SDK's newer kinds.
///
/// Thread-safe.
public final class S3Bucket implements Bucket {
  private static final int FORBIDDEN = 403;
  private static final int NOT_FOUND = 404;
  private static final int CONFLICT = 409;
  private static final int PRECONDITION_FAILED = 412;

  private static final Set<String> WRONG_CREDENTIALS =
      Set.of("InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken", "ExpiredToken");

  private static final BackoffStrategy BACKOFF =
      BackoffStrategy.exponentialDelay(Duration.ofMillis(100), Duration.ofSeconds(1));

  /// The SDK's own delays would outlast a read. These add up to more than the second that some
  /// services, such as Cloudflare R2, demand between two writes of a name.
  private static final BackoffStrategy THROTTLING_BACKOFF =
      BackoffStrategy.exponentialDelayHalfJitter(Duration.ofMillis(160), Duration.ofSeconds(1));

  private final BucketConfig config;
  private final ImpatientHttpClient http;
  private final S3Client client;

  /// Creates a client without contacting the service.
  public S3Bucket(BucketConfig config) {
    this.config = config;
    AwsCredentialsProvider credentials =
        config.useIam()
            ? DefaultCredentialsProvider.builder().build()
            : StaticCredentialsProvider.create(
                AwsBasicCredentials.create(config.accessKeyId(), config.secretAccessKey()));
    http = new ImpatientHttpClient(config);
    client =
        S3Client.builder()
            .endpointOverride(config.endpoint())
            .region(Region.of(config.region()))
            .credentialsProvider(credentials)
            .forcePathStyle(!config.needsVirtualHost())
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
                        .throttlingBackoffStrategy(THROTTLING_BACKOFF)
                        // Its quota is smaller than one burst of parallel fetches.
                        .circuitBreakerEnabled(false)
                        .retryOnException(S3Bucket::isTransientConflict)
                        .build()))
            .build();
  }

  /// Returns whether the failure is a retriable 409, caused by a concurrent request for the same
  /// key or, on services with real directories, the same directory.
  private static boolean isTransientConflict(Throwable failure) {
    return failure instanceof S3Exception rejected
        && rejected.statusCode() == CONFLICT
        && !(rejected instanceof BucketAlreadyOwnedByYouException)
        && !(rejected instanceof BucketAlreadyExistsException);
  }

  @Override
  public String location() {
    return "S3 " + config.endpoint() + "/" + config.bucket();
  }

  @Override
  public String listPermission() {
    return "s3:ListBucket";
  }

  @Override
  public void checkAccess(String prefix) {
    try {
      firstKeyWith(prefix);
    } catch (SdkException e) {
      throw statusOf(e) == NOT_FOUND ? failure(Reason.NO_BUCKET, e) : failure(e);
    }
  }

  @Override
  public void create() {
    try {
      client.createBucket(request -> request.bucket(config.bucket()));
    } catch (SdkException e) {
      if (statusOf(e) != CONFLICT) {
        throw failure(e);
      }
    }
  }

  /// Returns the lowest key that starts with `prefix`, or null if there is none.
  private @Nullable String firstKeyWith(String prefix) {
    List<S3Object> found =
        client
            .listObjectsV2(request -> request.bucket(config.bucket()).prefix(prefix).maxKeys(1))
            .contents();
    return found.isEmpty() ? null : found.getFirst().key();
  }

  /// Sends a request that reads `name`, and turns a 403 for a missing key into a 404. S3 hides from
  /// a caller who may not list the whole bucket whether a key exists, but a listing reveals it.
  private <T> T read(String name, Supplier<T> request) {
    try {
      return request.get();
    } catch (SdkException e) {
      if (statusOf(e) != FORBIDDEN) {
        throw e;
      }
      if (!name.equals(firstKeyWith(name))) {
        throw S3Exception.builder().statusCode(NOT_FOUND).message("no such key").cause(e).build();
      }
    }
    return request.get(); // The object may have been stored in between.
  }

  /// Returns the HTTP status, or 0 for a client-side failure.
  private static int statusOf(SdkException e) {
    return e instanceof SdkServiceException service ? service.statusCode() : 0;
  }

  private static BucketException failure(SdkException e) {
    if (e instanceof NoSuchBucketException) {
      return failure(Reason.NO_BUCKET, e);
    }
    boolean hasWrongCredentials =
        e instanceof S3Exception rejected
            && rejected.awsErrorDetails() != null
            && WRONG_CREDENTIALS.contains(String.valueOf(rejected.awsErrorDetails().errorCode()));
    return failure(hasWrongCredentials ? Reason.WRONG_CREDENTIALS : Reason.of(statusOf(e)), e);
  }

  private static BucketException failure(Reason reason, SdkException e) {
    return new BucketException(reason, String.valueOf(e.getMessage()), e);
  }

  @Override
  public Map<String, ? extends Number> requestCounts() {
    return http.requests();
  }

  @Override
  public void put(String name, ByteBuffer content) {
    try {
      client.putObject(
          request ->
              request.bucket(config.bucket()).key(name).contentMD5(S3FileUploader.md5(content)),
          bodyOf(content));
    } catch (SdkException e) {
      throw failure(e);
    }
  }

  @Override
  public void put(String name, Path file) throws IOException {
    try {
      new S3FileUploader(client, config.bucket()).upload(name, file);
    } catch (SdkException e) {
      throw failure(e);
    }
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

  /// Uses `If-None-Match: *`. A 409 indicates a concurrent writer, so the request is retried until
  /// that writer has succeeded or failed.
  @Override
  public boolean putIfAbsent(String name, ByteBuffer content) {
    while (true) {
      try {
        // MinIO closes the connection after a failed precondition, so it must not return to the
        // pool.
        client.putObject(
            request ->
                request
                    .bucket(config.bucket())
                    .key(name)
                    .contentMD5(S3FileUploader.md5(content))
                    .ifNoneMatch("*")
                    .overrideConfiguration(call -> call.putHeader("Connection", "close")),
            RequestBody.fromRemainingByteBuffer(content.duplicate()));
        return true;
      } catch (SdkException e) {
        if (statusOf(e) == PRECONDITION_FAILED) {
          return false;
        }
        if (statusOf(e) != CONFLICT) {
          throw failure(e);
        }
      }
    }
  }

  /// Reads the body as a part of the request, so that the SDK's retries cover it.
  @Override
  public <T> T get(String name, @Nullable String range, BodyReader<T> reader) {
    ResponseTransformer<GetObjectResponse, T> transformer =
        (_, body) -> {
          try {
            return reader.read(body);
          } catch (IOException e) {
            throw RetryableException.create(e.toString(), e);
          }
        };
    try {
      return read(
          name,
          () ->
              client.getObject(
                  request -> request.bucket(config.bucket()).key(name).range(range), transformer));
    } catch (SdkException e) {
      throw failure(e);
    }
  }

  @Override
  public long size(String name) {
    try {
      return read(
              name, () -> client.headObject(request -> request.bucket(config.bucket()).key(name)))
          .contentLength();
    } catch (SdkException e) {
      throw failure(e);
    }
  }

  @Override
  public List<ObjectStat> list(String prefix) {
    try {
      return client
          .listObjectsV2Paginator(request -> request.bucket(config.bucket()).prefix(prefix))
          .contents()
          .stream()
          .map(object -> new ObjectStat(object.key(), object.size()))
          .toList();
    } catch (SdkException e) {
      throw failure(e);
    }
  }

  @Override
  public void delete(String name) {
    try {
      client.deleteObject(request -> request.bucket(config.bucket()).key(name));
    } catch (SdkException e) {
      throw failure(e);
    }
  }

  @Override
  public void close() {
    client.close();
  }
}
