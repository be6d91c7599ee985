package io.elanus.adapter.s3;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.engine.storage.remote.BucketConfig;
import io.elanus.engine.storage.remote.RemoteObjectStore;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Opens the store in a JVM whose environment is that of a pod with an IAM role on Amazon EKS,
/// against a fake of STS and S3.
class WebIdentityTest {
  private static final String CREDENTIALS =
      """
      <AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
      <AccessKeyId>TEMPORARY</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>
      <SessionToken>session-token</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration>
      </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>
      """;

  @TempDir Path directory = Path.of("unset");

  private final List<String> stsRequests = new CopyOnWriteArrayList<>();
  private final List<String> s3Credentials = new CopyOnWriteArrayList<>();

  /// The child JVM. Its arguments are the address of S3 and a temporary directory.
  static final class Client {
    private Client() {}

    public static void main(String[] args) {
      Settings settings = Settings.of(Map.of("minio.address", args[0], "minio.useIAM", "true"));
      RemoteObjectStore.open(
              ConfigBinder.bind(BucketConfig.class, settings),
              S3Bucket::new,
              Path.of(args[1]),
              /* create= */ true)
          .close();
    }
  }

  @Test
  void exchangesTokenForTemporaryCredentials() throws Exception {
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/", this::respond);
    server.start();
    try {
      runClient("127.0.0.1:" + server.getAddress().getPort());
    } finally {
      server.stop(0);
    }

    assertThat(stsRequests)
        .singleElement()
        .asString()
        .contains(
            "Action=AssumeRoleWithWebIdentity", "WebIdentityToken=pod-token", "role%2Felanus");
    assertThat(s3Credentials)
        .singleElement()
        .asString()
        .contains("Credential=TEMPORARY/", "session-token");
  }

  private void runClient(String address) throws IOException, InterruptedException {
    Path token = Files.writeString(directory.resolve("token"), "pod-token");
    Path output = directory.resolve("output");
    ProcessBuilder builder =
        new ProcessBuilder(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-XX:TieredStopAtLevel=1",
            "-cp",
            System.getProperty("java.class.path"),
            Client.class.getName(),
            address,
            directory.resolve("temp").toString());
    builder.environment().clear();
    builder
        .environment()
        .putAll(
            Map.of(
                "AWS_WEB_IDENTITY_TOKEN_FILE", token.toString(),
                "AWS_ROLE_ARN", "arn:aws:iam::123456789012:role/elanus",
                "AWS_REGION", "us-east-1",
                "AWS_ENDPOINT_URL_STS", "http://" + address,
                "AWS_EC2_METADATA_DISABLED", "true"));
    Process client = builder.redirectErrorStream(true).redirectOutput(output.toFile()).start();
    try {
      assertThat(client.waitFor(2, TimeUnit.MINUTES)).isTrue();
      assertThat(client.exitValue()).as(Files.readString(output)).isZero();
    } finally {
      client.destroyForcibly();
    }
  }

  private void respond(HttpExchange exchange) throws IOException {
    try (exchange) {
      if (exchange.getRequestMethod().equals("POST")) {
        stsRequests.add(new String(exchange.getRequestBody().readAllBytes(), UTF_8));
        exchange.sendResponseHeaders(200, 0);
        exchange.getResponseBody().write(CREDENTIALS.getBytes(UTF_8));
      } else {
        s3Credentials.add(
            exchange.getRequestHeaders().getFirst("Authorization")
                + " "
                + exchange.getRequestHeaders().getFirst("X-Amz-Security-Token"));
        exchange.sendResponseHeaders(200, -1);
      }
    }
  }
}
