package io.elanus.frontend.accesslog;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.frontend.log.LogQueue;
import io.elanus.testkit.TestThreads;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/// Tests rotation and the accounting of dropped lines.
class AccessLogWriterTest {
  private final TestThreads threads = new TestThreads();

  private AccessLogWriter open(Path directory, Duration maxAge) throws IOException {
    return open(directory, maxAge, LogQueue.DEFAULT_CAPACITY_BYTES);
  }

  private AccessLogWriter open(Path directory, Duration maxAge, int capacityBytes)
      throws IOException {
    return new AccessLogWriter(
        new AccessLogConfig.Output(
            /* enabled= */ true, directory.toString(), "access.log", /* maxSizeMb= */ 1, maxAge),
        threads.pool("log", 1, 2),
        capacityBytes,
        threads.clock());
  }

  /// Queues all `lines` before the writer runs.
  private void write(AccessLogWriter writer, String... lines) {
    List.of(lines).forEach(writer);
    threads.pump();
  }

  @Test
  void appendsToExistingFileAndRotatesByAge(@TempDir Path directory) throws IOException {
    Files.writeString(directory.resolve("access.log"), "old\n");
    try (AccessLogWriter writer = open(directory, Duration.ofSeconds(60))) {
      write(writer, "ä");
      threads.advance(Duration.ofSeconds(60));
      write(writer, "b", "c");
    }
    try (var listing = Files.list(directory)) {
      List<Path> files = listing.sorted().toList();
      assertThat(files).hasSize(2);
      assertThat(files.getFirst()).hasFileName("access.log").hasContent("b\nc\n");
      assertThat(files.getLast()).hasContent("old\nä\n");
      assertThat(files.getLast().toString())
          .matches(".*access\\.log\\.[-\\d]{10}T[-\\d]{8}\\.\\d{3}");
    }
  }

  @Test
  void countsLinesDroppedFromFullQueue(@TempDir Path directory) throws IOException {
    try (AccessLogWriter writer = open(directory, Duration.ZERO, /* capacityBytes= */ 4)) {
      write(writer, "a", "b", "c", "d", "e");
    }
    assertThat(directory.resolve("access.log")).hasContent("3 lines dropped\nd\ne\n");
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void countsFailedWritesAndRecovers(@TempDir Path directory) throws IOException {
    // Every write to this device fails as if the disk were full.
    Path fullDevice = Path.of("/dev/full");
    Path file = Files.createSymbolicLink(directory.resolve("access.log"), fullDevice);
    try (AccessLogWriter writer = open(directory, Duration.ZERO)) {
      write(writer, "a", "b");
      Files.delete(file);
      write(writer, "c");
    }
    assertThat(file).hasContent("2 lines dropped\nc\n");
  }

  @Test
  void continuesIfFileWasDeletedBeforeRotation(@TempDir Path directory) throws IOException {
    Path file = directory.resolve("access.log");
    try (AccessLogWriter writer = open(directory, Duration.ZERO)) {
      write(writer, "x".repeat(1 << 20));
      Files.delete(file);
      write(writer, "next");
    }
    assertThat(file).hasContent("next\n");
  }

  @Test
  void failsIfFileCannotBeOpened(@TempDir Path directory) throws IOException {
    Files.createDirectory(directory.resolve("access.log"));
    assertThatIOException()
        .isThrownBy(() -> open(directory, Duration.ZERO))
        .withMessageContaining("access.log");
  }

  @Test
  void rotatesFullFile(@TempDir Path directory) throws IOException {
    AccessLogConfig.Output config =
        ConfigBinder.bind(
            AccessLogConfig.Output.class,
            Settings.of(
                Map.of(
                    "proxy.accessLog.localPath", directory.resolve("new").toString(),
                    "proxy.accessLog.filename", "access.log",
                    "proxy.accessLog.maxSize", "1")));
    AccessLogWriter file =
        new AccessLogWriter(
            config, threads.pool("log", 1, 2), LogQueue.DEFAULT_CAPACITY_BYTES, threads.clock());

    file.accept("x".repeat(1 << 20));
    file.accept("next");
    threads.pump();
    file.close();

    assertThat(directory.resolve("new/access.log")).hasContent("next\n");
    try (var files = Files.list(directory.resolve("new"))) {
      assertThat(files).hasSize(2);
    }
  }
}
