package io.elanus.dist.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.Settings;
import io.elanus.base.time.SystemClock;
import io.elanus.server.config.StartupException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/// Tests how a local cluster fails to start, with shell scripts in place of the stores.
/// `test/cluster/test_local_cluster.py` runs a real one.
@Timeout(300)
@EnabledOnOs(value = OS.LINUX, disabledReason = "a local cluster needs setsid and setpriv")
class LocalClusterTest {
  @TempDir Path directory = Path.of("unset");

  private final Map<String, String> environment = new HashMap<>();
  private final Map<String, String> settings =
      new HashMap<>(Map.of("proxy.port", "0", "common.http.managementPort", "0"));

  @BeforeEach
  void installPrograms() throws IOException, StartupException {
    environment.put("PATH", directory.toString());
    environment.put("ELANUS_KAFKA_LIBS", directory.toString());
    for (Program program : List.of(Program.SETSID, Program.SETPRIV)) {
      environment.put(program.variable(), program.require(System.getenv()));
    }
    install("etcd", "read line");
    install("minio", "read line");
  }

  private void install(String name, String script) throws IOException {
    Path file = Files.writeString(directory.resolve(name), "#!/bin/sh\n" + script + "\n");
    assertThat(file.toFile().setExecutable(true)).isTrue();
  }

  private Path data() {
    return directory.resolve("data");
  }

  private LocalCluster create() throws StartupException, IOException {
    ClusterSpec spec =
        new ClusterSpec(
            data(),
            Map.of("proxy", 2, "coordinator", 1),
            /* usesKafka= */ true,
            Settings.of(settings),
            List.of("elanus"),
            List.of(),
            environment);
    return new LocalCluster(spec, SystemClock.INSTANCE, _ -> {});
  }

  private void assertRejected(String... parts) {
    assertThatThrownBy(this::create)
        .isInstanceOf(StartupException.class)
        .hasMessageContainingAll(parts);
  }

  @Test
  void saysHowToInstallMissingPrograms() throws IOException {
    environment.remove("ELANUS_KAFKA_LIBS");
    environment.put("XDG_CACHE_HOME", directory.toString());
    assertRejected("mvn", "apt-get install maven");
    Files.delete(directory.resolve("minio"));
    assertRejected("minio-server", "versitygw");
    Files.delete(directory.resolve("etcd"));
    assertRejected("apt-get install etcd-server");

    assertThat(data()).doesNotExist();
  }

  @Test
  void requiresTheS3ServerThatWroteTheData() throws IOException {
    Files.createDirectories(data().resolve("versitygw"));
    Files.createFile(data().resolve("cluster.lock"));

    assertRejected("versitygw is not on the PATH");
  }

  @Test
  void reportsPortInUse() throws IOException {
    try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      settings.put("proxy.port", Integer.toString(taken.getLocalPort()));

      assertRejected(taken.getLocalPort() + " is in use", "--port");
    }
  }

  @Test
  void rejectsForeignDirectory() throws IOException {
    Files.createFile(Files.createDirectory(data()).resolve("FORMAT"));

    assertRejected("not empty", "--data");
  }

  @Test
  void quotesFailedProcessAndStopsTheOthers() throws Exception {
    // Skips formatting. The broker then fails, since its jars are missing.
    Files.createFile(Files.createDirectories(data().resolve("kafka")).resolve("meta.properties"));
    Files.createFile(data().resolve("cluster.lock"));
    List<LocalCluster.ProcessInfo> started;

    try (LocalCluster cluster = create()) {
      assertThatThrownBy(() -> cluster.start(/* recovers= */ false))
          .hasMessageContainingAll("kafka exited with code 1", "kafka.Kafka", "kafka.log");
      started = cluster.processes();
    }

    assertThat(started).hasSize(3).allMatch(process -> ProcessHandle.of(process.pid()).isEmpty());
    assertThat(data().resolve("processes.json")).doesNotExist();
  }
}
