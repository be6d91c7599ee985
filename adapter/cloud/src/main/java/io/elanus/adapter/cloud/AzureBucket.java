package io.elanus.adapter.cloud;

import com.azure.core.http.HttpHeaderName;
import com.azure.core.http.HttpMethod;
import com.azure.core.http.HttpRequest;
import com.azure.core.http.HttpResponse;
import com.azure.core.http.jdk.httpclient.JdkHttpClientBuilder;
import com.azure.core.http.policy.PortPolicy;
import com.azure.core.http.rest.PagedResponse;
import com.azure.core.util.BinaryData;
import com.azure.core.util.Context;
import com.azure.identity.CredentialUnavailableException;
import com.azure.identity.DefaultAzureCredentialBuilder;
import com.azure.storage.blob.BlobContainerClient;
import com.azure.storage.blob.BlobContainerClientBuilder;
import com.azure.storage.blob.BlobServiceVersion;
import com.azure.storage.blob.models.BlobItem;
import com.azure.storage.blob.models.BlobListDetails;
import com.azure.storage.blob.models.BlobStorageException;
import com.azure.storage.blob.models.ListBlobsOptions;
import com.azure.storage.blob.specialized.BlockBlobClient;
import com.azure.storage.common.StorageSharedKeyCredential;
import com.azure.storage.common.policy.RequestRetryOptions;
import com.azure.storage.common.policy.RetryPolicyType;
import com.microsoft.aad.msal4j.MsalInteractionRequiredException;
import com.microsoft.aad.msal4j.MsalServiceException;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.remote.Bucket;
import io.elanus.engine.storage.remote.BucketConfig;
import io.elanus.engine.storage.remote.BucketException;
import io.elanus.engine.storage.remote.BucketException.Reason;
import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.net.URI;
import java.net.http.HttpClient;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongFunction;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/// A container of Azure Blob Storage.
///
/// Thread-safe.
public final class AzureBucket implements Bucket {
  /// The variable that replaces the address and the keys, unless `minio.useIAM` is set.
  public static final String CONNECTION_STRING = "AZURE_STORAGE_CONNECTION_STRING";

  /// The library's default can be newer than what some regions and emulators accept.
  private static final BlobServiceVersion VERSION = BlobServiceVersion.V2023_11_03;

  /// Small, because the timeout of a response includes the upload. A blob has up to 50,000 blocks.
  private static final int BLOCK_BYTES = 4 << 20;

  private static final int HTTPS_PORT = 443;
  private static final int DEFAULT_S3_PORT = 9000;
  private static final HttpHeaderName ERROR_CODE = HttpHeaderName.fromString("x-ms-error-code");

  private final BlobContainerClient container;
  private final BlobContainerClient impatient;
  private final Requests requests = new Requests(AzureBucket::reasonOf);
  private final SecureRandom random = new SecureRandom();

  /// Creates a client without contacting the service.
  ///
  /// @throws DbException PARAMETER_INVALID if the account, its key or its address is malformed
  public AzureBucket(BucketConfig config, Map<String, String> environment) {
    BlobContainerClientBuilder builder =
        connect(config, environment.getOrDefault(CONNECTION_STRING, ""))
            .containerName(config.bucket())
            .serviceVersion(VERSION)
            .retryOptions(
                new RequestRetryOptions(
                    RetryPolicyType.FIXED, /* maxTries= */ 1, (Duration) null, null, null, null));
    SSLContext tls = config.sslContext();
    this.container = build(builder, tls, config.requestTimeout());
    this.impatient = build(builder, tls, config.firstDownloadTimeout());
  }

  private static BlobContainerClientBuilder connect(BucketConfig config, String connectionString) {
    BlobContainerClientBuilder builder = new BlobContainerClientBuilder();
    if (!config.useIam() && !connectionString.isEmpty()) {
      try {
        return builder.connectionString(connectionString);
      } catch (RuntimeException _) {
        // The library's message may quote the key.
        throw DbException.invalid(CONNECTION_STRING + " is not a valid connection string");
      }
    }
    URI endpoint = endpointOf(config);
    // Given an endpoint with a port, even 443, the library looks for the account in its path.
    builder.endpoint("https://" + endpoint.getHost());
    if (endpoint.getPort() != -1 && endpoint.getPort() != HTTPS_PORT) {
      builder.addPolicy(new PortPolicy(endpoint.getPort(), /* overwrite= */ true));
    }
    if (config.useIam()) {
      // The discovery asks the public cloud about an authority that the operator has chosen.
      return builder.credential(
          new DefaultAzureCredentialBuilder().disableInstanceDiscovery().build());
    }
    if (!config.secretAccessKey().matches("[A-Za-z0-9+/]+={0,2}")) {
      throw Settings.invalid("minio.secretAccessKey", "expected the account's key, in Base64");
    }
    return builder.credential(
        new StorageSharedKeyCredential(config.accessKeyId(), config.secretAccessKey()));
  }

  private static URI endpointOf(BucketConfig config) {
    String account = config.accessKeyId();
    if (!account.matches("[a-z0-9]{3,24}") || account.equals("minioadmin")) {
      throw Settings.invalid(
          "minio.accessKeyID", "set it to the name of the Azure storage account");
    }
    if (config.address().matches("localhost:9000|(.*\\.)?blob\\..*|.*/.*")) {
      throw Settings.invalid(
          "minio.address",
          "the suffix of an Azure cloud, such as core.windows.net",
          config.address());
    }
    boolean hasPort = config.address().contains(":") || config.port() == DEFAULT_S3_PORT;
    return URI.create(
        "https://%s.blob.%s%s"
            .formatted(account, config.address(), hasPort ? "" : ":" + config.port()));
  }

  private static BlobContainerClient build(
      BlobContainerClientBuilder builder, @Nullable SSLContext tls, Duration timeout) {
    HttpClient.Builder http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1);
    if (tls != null) {
      http.sslContext(tls);
    }
    return builder
        .httpClient(
            new JdkHttpClientBuilder(http)
                .connectionTimeout(timeout)
                .writeTimeout(timeout)
                .responseTimeout(timeout)
                .readTimeout(timeout)
                .build())
        .buildClient();
  }

  private static Reason reasonOf(Exception failure) {
    return switch (failure) {
      // Azurite reports a wrong key with the code that Azure uses for its firewall.
      case BlobStorageException rejected
          when String.valueOf(rejected.getMessage()).contains("failed to authenticate") ->
          Reason.WRONG_CREDENTIALS;
      case BlobStorageException rejected -> reasonOf(rejected.getResponse());
      default -> isRefusedIdentity(failure) ? Reason.WRONG_CREDENTIALS : Reason.TRANSIENT;
    };
  }

  /// Tells a missing or refused identity from a failure of the token service or the network.
  private static boolean isRefusedIdentity(@Nullable Throwable failure) {
    return switch (failure) {
      case null -> false;
      case CredentialUnavailableException _, MsalInteractionRequiredException _ -> true;
      case MsalServiceException refused when refused.statusCode() != null ->
          Reason.of(refused.statusCode()) != Reason.TRANSIENT;
      default -> isRefusedIdentity(failure.getCause());
    };
  }

  private static Reason reasonOf(HttpResponse response) {
    Reason usual = Reason.of(response.getStatusCode());
    return switch (String.valueOf(response.getHeaderValue(ERROR_CODE))) {
      case "ContainerNotFound" -> Reason.NO_BUCKET;
      case "AuthenticationFailed", "InvalidAuthenticationInfo" -> Reason.WRONG_CREDENTIALS;
      case "BlobAlreadyExists", "ContainerAlreadyExists", "ConditionNotMet" -> Reason.CONFLICT;
      // Leases, archived blobs and a container that is being deleted have the same statuses.
      default -> usual == Reason.CONFLICT ? Reason.REJECTED : usual;
    };
  }

  @Override
  public String location() {
    return "Azure Blob Storage " + container.getBlobContainerUrl();
  }

  @Override
  public String listPermission() {
    return "the role Storage Blob Data Contributor";
  }

  @Override
  public void checkAccess(String prefix) {
    page(new ListBlobsOptions().setPrefix(prefix).setMaxResultsPerPage(1), /* marker= */ null);
  }

  private PagedResponse<BlobItem> page(ListBlobsOptions options, @Nullable String marker) {
    return requests.send(
        "list",
        _ ->
            container
                .listBlobs(options, marker, /* timeout= */ null)
                .iterableByPage()
                .iterator()
                .next());
  }

  @Override
  public void create() {
    requests.create(_ -> container.createWithResponse(null, null, null, Context.NONE));
  }

  private BlockBlobClient blob(String name) {
    return container.getBlobClient(name).getBlockBlobClient();
  }

  @Override
  public void put(String name, ByteBuffer content) {
    upload(name, content, /* overwrite= */ true);
  }

  @Override
  public void put(String name, Path file) throws IOException {
    long size = Files.size(file);
    upload(
        name,
        size,
        offset -> BinaryData.fromFile(file, offset, Math.min(BLOCK_BYTES, size - offset)),
        /* overwrite= */ true);
  }

  @Override
  public boolean putIfAbsent(String name, ByteBuffer content) {
    try {
      upload(name, content, /* overwrite= */ false);
      return true;
    } catch (BucketException e) {
      if (e.reason() != Reason.CONFLICT) {
        throw e;
      }
      return false;
    }
  }

  private void upload(String name, ByteBuffer content, boolean overwrite) {
    MemorySegment bytes = MemorySegment.ofBuffer(content);
    long size = bytes.byteSize();
    upload(
        name,
        size,
        offset ->
            BinaryData.fromBytes(
                bytes
                    .asSlice(offset, Math.min(BLOCK_BYTES, size - offset))
                    .toArray(ValueLayout.JAVA_BYTE)),
        overwrite);
  }

  /// Staged blocks are invisible until they are committed, and expire after a week otherwise.
  private void upload(String name, long size, LongFunction<BinaryData> blockAt, boolean overwrite) {
    BlockBlobClient blob = blob(name);
    if (size <= BLOCK_BYTES) {
      requests.send("put", _ -> blob.upload(blockAt.apply(0), overwrite));
      return;
    }
    for (int attempt = 1; ; attempt++) {
      List<String> ids = new ArrayList<>();
      for (long offset = 0; offset < size; offset += BLOCK_BYTES) {
        ids.add(stage(blob, blockAt.apply(offset)));
      }
      try {
        requests.send("put", _ -> blob.commitBlockList(ids, overwrite));
        return;
      } catch (BucketException e) {
        // The commit of a concurrent upload discards the staged blocks of all others.
        boolean wasDiscarded =
            e.getCause() instanceof BlobStorageException rejected
                && "InvalidBlockList".equals(rejected.getResponse().getHeaderValue(ERROR_CODE));
        if (!wasDiscarded || attempt == MAX_ATTEMPTS) {
          throw e;
        }
      }
    }
  }

  /// Returns the block's id, which is random so that concurrent uploads cannot mix their blocks.
  private String stage(BlockBlobClient blob, BinaryData block) {
    byte[] bits = new byte[18];
    random.nextBytes(bits);
    String id = Base64.getEncoder().encodeToString(bits);
    return requests.send(
        "put",
        _ -> {
          blob.stageBlock(id, block);
          return id;
        });
  }

  /// Sends the request through the client's pipeline, because its own downloads either deliver the
  /// body on other threads, or take a request for every few megabytes.
  @Override
  public <T> T get(String name, @Nullable String range, BodyReader<T> reader) {
    return requests.send(
        "get",
        isFirst -> {
          HttpRequest request =
              new HttpRequest(HttpMethod.GET, blob(name).getBlobUrl())
                  .setHeader(HttpHeaderName.CONTENT_LENGTH, "0") // The signature requires it.
                  .setHeader(HttpHeaderName.fromString("x-ms-version"), VERSION.getVersion());
          if (range != null) {
            request.setHeader(HttpHeaderName.fromString("x-ms-range"), range);
          }
          try (HttpResponse response =
                  (isFirst ? impatient : container)
                      .getHttpPipeline()
                      .sendSync(request, Context.NONE);
              InputStream body = response.getBodyAsInputStreamSync()) {
            int status = response.getStatusCode();
            if (status / 100 != 2) {
              body.readAllBytes(); // Otherwise the connection cannot be reused.
              String message = "status " + status + ", " + response.getHeaderValue(ERROR_CODE);
              throw new BucketException(reasonOf(response), message, /* cause= */ null);
            }
            return reader.read(body);
          }
        });
  }

  @Override
  public long size(String name) {
    return requests.send("head", _ -> blob(name).getProperties().getBlobSize());
  }

  @Override
  public List<ObjectStat> list(String prefix) {
    ListBlobsOptions options =
        new ListBlobsOptions()
            .setPrefix(prefix)
            .setDetails(new BlobListDetails().setRetrieveMetadata(true));
    List<ObjectStat> found = new ArrayList<>();
    String marker = null;
    do {
      PagedResponse<BlobItem> page = page(options, marker);
      for (BlobItem item : page.getValue()) {
        // An account with a hierarchical namespace lists its directories too.
        if (item.getMetadata() == null || !item.getMetadata().containsKey("hdi_isfolder")) {
          found.add(new ObjectStat(item.getName(), item.getProperties().getContentLength()));
        }
      }
      marker = Objects.requireNonNullElse(page.getContinuationToken(), "");
    } while (!marker.isEmpty());
    return found;
  }

  @Override
  public void delete(String name) {
    requests.send("delete", _ -> blob(name).deleteWithResponse(null, null, null, Context.NONE));
  }

  @Override
  public Map<String, ? extends Number> requestCounts() {
    return requests.counts();
  }
}
