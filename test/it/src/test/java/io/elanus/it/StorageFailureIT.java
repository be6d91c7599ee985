package io.elanus.it;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import io.elanus.dist.Main;
import io.elanus.server.embedded.Elanus;
import io.elanus.testkit.ServerProcesses;
import io.elanus.wire.proto.milvus.CheckHealthRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthCheckResponse.ServingStatus;
import io.grpc.health.v1.HealthGrpc;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/// Runs a server in a child process whose file writes fail. `prlimit` injects the fault by setting
/// the maximum file size to zero, which needs no privileges.
@Tag("full")
@Timeout(value = 300, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("deadline")
class StorageFailureIT {
  @TempDir Path data = Path.of("unset");

  private final HttpClient client = HttpClient.newHttpClient();
  private final List<Process> processes = new ArrayList<>();
  private final int port = ServerProcesses.freePort();
  private final int managementPort = ServerProcesses.freePort();
  private final ManagedChannel channel =
      ManagedChannelBuilder.forAddress("127.0.0.1", port).usePlaintext().build();

  StorageFailureIT() throws IOException {}

  @AfterEach
  void stop() throws InterruptedException {
    channel.shutdownNow();
    client.shutdownNow();
    for (Process process : processes) {
      process.destroyForcibly().waitFor();
    }
  }

  @Test
  void reportsFailingDiskRecoversAndExitsOnCorruption() throws Exception {
    Process server =
        start(
            Main.class,
            "standalone --data %s --port %d --management-port %d --set proxy.slowQuerySpanInSeconds=0.000001"
                .formatted(data, port, managementPort));
    assertThat(send(createRequest("before")).body()).contains("\"code\":0");
    // Nothing reads stderr, so these warnings about slow reads fill its pipe.
    String search =
        "{\"collectionName\":\"before\",\"data\":[[1,0]],\"filter\":\"id != 1%s\"}"
            .formatted(" and id != 1".repeat(25));
    for (int i = 0; i < 180; i++) {
      assertThat(send(post("entities/search", search)).body()).contains("\"code\":0");
    }

    assertThat(checkHealth()).isEmpty();
    assertThat(grpcHealth("")).isEqualTo(ServingStatus.SERVING);

    limitFileSize(server, "0");
    await(() -> get("/healthz").body().contains("the metadata store"));
    await(() -> grpcHealth("") == ServingStatus.NOT_SERVING);
    assertThat(get("/healthz").statusCode()).isEqualTo(500);
    assertThat(checkHealth()).anyMatch(reason -> reason.contains("the metadata store"));
    assertThat(get("/livez").statusCode()).isEqualTo(200);
    assertThat(get("/readyz").statusCode()).isEqualTo(200);
    assertThat(grpcHealth("readiness")).isEqualTo(ServingStatus.SERVING);

    limitFileSize(server, "unlimited");
    await(() -> grpcHealth("") == ServingStatus.SERVING);
    assertThat(get("/healthz").body()).isEqualTo("OK");
    assertThat(checkHealth()).isEmpty();
    assertThat(send(createRequest("after")).body()).contains("\"code\":0");

    corruptMetadata(server);
    String stderr = new String(server.getErrorStream().readAllBytes(), UTF_8);
    assertThat(server.waitFor()).isEqualTo(1);
    assertThat(stderr).contains("slow request");
    assertThat(stderr.lines().toList().getLast()).startsWith("elanus: ").contains("restore");
    assertThat(data.resolve("logs/elanus.log"))
        .content()
        .contains("lines dropped", "exiting after a storage failure");
  }

  @Test
  void embeddedServerStopsWithoutEndingItsHost() throws Exception {
    Process host = start(Host.class, data + " " + port + " " + managementPort);

    corruptMetadata(host);

    assertThat(new String(host.getInputStream().readAllBytes(), UTF_8))
        .containsPattern("the host has noticed: .*restore")
        .contains("the host continues");
    assertThat(host.waitFor()).isZero();
  }

  /// An application that waits for its embedded server to fail.
  static final class Host {
    private Host() {}

    public static void main(String[] args) throws IOException {
      ((Logger) LoggerFactory.getLogger("ROOT")).setLevel(Level.OFF);
      Elanus db =
          Elanus.start(
              Path.of(args[0]),
              Map.of("proxy.port", args[1], "common.http.managementPort", args[2]));
      System.out.println("ready");
      IOException failure = db.failure().toCompletableFuture().join();
      System.out.println("the host has noticed: " + failure.getMessage());
      // Possible only if the failed server has released its port.
      Elanus.inMemory(Map.of("proxy.port", args[1])).close();
      System.out.println("the host continues");
    }
  }

  /// Fails a write of the metadata store, and erases its RocksDB logs before it can reopen them.
  private void corruptMetadata(Process server) throws Exception {
    limitFileSize(server, "0");
    client.sendAsync(createRequest("lost"), HttpResponse.BodyHandlers.discarding());
    await(() -> get("/healthz").body().contains("cannot open metadata"));
    try (DirectoryStream<Path> logs =
        Files.newDirectoryStream(data.resolve("meta/rocks"), "*.log")) {
      for (Path log : logs) {
        Files.write(log, new byte[0]);
      }
    }
    limitFileSize(server, "unlimited");
  }

  private Process start(Class<?> main, String arguments) throws IOException {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(List.of("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m"));
    // As in the launcher. The JVM would write these warnings directly to the blocked pipe.
    command.addAll(
        List.of("--enable-native-access=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow"));
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), main.getName()));
    command.addAll(List.of(arguments.split(" ")));
    Process process = new ProcessBuilder(command).start();
    processes.add(process);
    assertThat(
            process.inputReader(UTF_8).lines().anyMatch(line -> line.matches("(elanus )?ready.*")))
        .isTrue();
    return process;
  }

  private static void limitFileSize(Process process, String bytes) throws Exception {
    Process prlimit =
        new ProcessBuilder("prlimit", "--pid=" + process.pid(), "--fsize=" + bytes + ":").start();
    assertThat(prlimit.waitFor()).isZero();
  }

  private HttpRequest createRequest(String name) {
    return post("collections/create", "{\"collectionName\":\"" + name + "\",\"dimension\":2}");
  }

  private HttpRequest post(String route, String body) {
    return HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + "/v2/vectordb/" + route))
        .header("Content-Type", "application/json")
        .POST(HttpRequest.BodyPublishers.ofString(body))
        .build();
  }

  private HttpResponse<String> get(String path) throws Exception {
    return send(
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + managementPort + path)).build());
  }

  private HttpResponse<String> send(HttpRequest request) throws Exception {
    return client.send(request, HttpResponse.BodyHandlers.ofString());
  }

  private ServingStatus grpcHealth(String service) {
    return HealthGrpc.newBlockingStub(channel)
        .check(HealthCheckRequest.newBuilder().setService(service).build())
        .getStatus();
  }

  private List<String> checkHealth() {
    return MilvusServiceGrpc.newBlockingStub(channel)
        .checkHealth(CheckHealthRequest.getDefaultInstance())
        .getReasonsList();
  }

  private static void await(Callable<Boolean> condition) throws Exception {
    while (!condition.call()) {
      LockSupport.parkNanos(50_000_000);
      assertThat(Thread.interrupted()).as("timed out").isFalse();
    }
  }
}
