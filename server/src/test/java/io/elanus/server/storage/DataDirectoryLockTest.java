package io.elanus.server.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DataDirectoryLockTest {
  /// Prints whether another process has locked the file `args[0]`.
  public static void main(String[] args) throws IOException {
    try (FileChannel file = FileChannel.open(Path.of(args[0]), StandardOpenOption.WRITE)) {
      System.out.print(file.tryLock() == null ? "locked" : "free");
    }
  }

  @Test
  void rejectedSecondOpenKeepsTheLock(@TempDir Path root) throws Exception {
    try (var _ = DataDirectory.open(root)) {
      assertThatThrownBy(() -> DataDirectory.open(root)).hasMessageContaining("is in use");

      Process other =
          new ProcessBuilder(
                  Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                  "-cp",
                  System.getProperty("java.class.path"),
                  getClass().getName(),
                  root.resolve("LOCK").toString())
              .start();
      assertThat(other.getInputStream()).hasContent("locked");
    }
    DataDirectory.open(root).close();
  }
}
