package io.elanus.adapter.s3;

import io.elanus.engine.storage.remote.BucketConfig;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.http.ExecutableHttpRequest;
import software.amazon.awssdk.http.HttpExecuteRequest;
import software.amazon.awssdk.http.SdkHttpClient;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;

/// Applies [BucketConfig#firstDownloadTimeout], and counts the requests.
///
/// Thread-safe.
final class ImpatientHttpClient implements SdkHttpClient {
  private final SdkHttpClient impatient;
  private final SdkHttpClient patient;
  private final Map<String, LongAdder> requests =
      Stream.of("get", "head", "list", "put", "delete")
          .collect(Collectors.toUnmodifiableMap(kind -> kind, _ -> new LongAdder()));

  ImpatientHttpClient(BucketConfig config) {
    TrustManager[] trust = config.trustManagers();
    this.impatient = create(config.firstDownloadTimeout(), trust);
    this.patient = create(config.requestTimeout(), trust);
  }

  private static SdkHttpClient create(Duration timeout, TrustManager @Nullable [] trust) {
    return UrlConnectionHttpClient.builder()
        .tlsTrustManagersProvider(trust == null ? null : () -> trust)
        .connectionTimeout(timeout)
        .socketTimeout(timeout)
        .build();
  }

  @Override
  public ExecutableHttpRequest prepareRequest(HttpExecuteRequest request) {
    SdkHttpRequest http = request.httpRequest();
    boolean isDownload = http.method() == SdkHttpMethod.GET && http.numRawQueryParameters() == 0;
    boolean isFirst = http.firstMatchingHeader("amz-sdk-request").orElse("").contains("attempt=1;");
    String kind =
        switch (http.method()) {
          case GET -> isDownload ? "get" : "list";
          case HEAD -> "head";
          case DELETE -> "delete";
          default -> "put"; // Including the steps of a multipart upload, which are billed alike.
        };
    Objects.requireNonNull(requests.get(kind)).increment();
    return (isDownload && isFirst ? impatient : patient).prepareRequest(request);
  }

  Map<String, LongAdder> requests() {
    return requests;
  }

  /// Does nothing, because the connections belong to the JDK's pool.
  @Override
  public void close() {}
}
