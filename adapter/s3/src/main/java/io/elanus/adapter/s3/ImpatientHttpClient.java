package io.elanus.adapter.s3;

import java.time.Duration;
import software.amazon.awssdk.http.ExecutableHttpRequest;
import software.amazon.awssdk.http.HttpExecuteRequest;
import software.amazon.awssdk.http.SdkHttpClient;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;

/// Gives the first attempt of a download a fifth of the timeout, so that a stalled one is repeated
/// while its reader still waits. Later attempts get all of it, so that a slow store stays usable.
///
/// Thread-safe.
final class ImpatientHttpClient implements SdkHttpClient {
  private final SdkHttpClient impatient;
  private final SdkHttpClient patient;

  ImpatientHttpClient(Duration timeout) {
    this.impatient = withTimeout(timeout.dividedBy(5));
    this.patient = withTimeout(timeout);
  }

  private static SdkHttpClient withTimeout(Duration timeout) {
    return UrlConnectionHttpClient.builder()
        .connectionTimeout(timeout)
        .socketTimeout(timeout)
        .build();
  }

  @Override
  public ExecutableHttpRequest prepareRequest(HttpExecuteRequest request) {
    SdkHttpRequest http = request.httpRequest();
    boolean isDownload = http.method() == SdkHttpMethod.GET && http.numRawQueryParameters() == 0;
    boolean isFirst = http.firstMatchingHeader("amz-sdk-request").orElse("").contains("attempt=1;");
    return (isDownload && isFirst ? impatient : patient).prepareRequest(request);
  }

  /// Does nothing, because the connections belong to the JDK's pool.
  @Override
  public void close() {}
}
