package io.elanus.engine.storage.object;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests two processes that share the directory of a [LocalObjectStore].
@Timeout(300)
class SharedDirectoryIT {
  @TempDir Path directory;

  /// The child process. Writes half an object, signals on stdout, and finishes when stdin closes.
  static final class Writer {
    private Writer() {}

    public static void main(String[] args) {
      // Opening a second store in the same process must not release the first one's file lock.
      try (LocalObjectStore store = new LocalObjectStore(Path.of(args[0]));
          LocalObjectStore _ = new LocalObjectStore(Path.of(args[0]))) {
        store.put(
            "a",
            out -> {
              out.write(ByteBuffer.wrap(new byte[] {1}));
              System.out.write('h');
              System.out.flush();
              System.in.read();
              out.write(ByteBuffer.wrap(new byte[] {2}));
            });
      }
    }
  }

  private Process writeHalf() throws IOException {
    Process process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx64m",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                Writer.class.getName(),
                directory.toString())
            .redirectError(ProcessBuilder.Redirect.DISCARD)
            .start();
    assertThat(process.getInputStream().read()).isEqualTo('h');
    return process;
  }

  private long temporaryFiles() throws IOException {
    try (Stream<Path> files = Files.list(directory.resolve(".tmp"))) {
      return files.count();
    }
  }

  @Test
  void deletesTempFilesOfKilledProcessesOnly() throws Exception {
    Process running = writeHalf();
    new LocalObjectStore(directory).close();
    try (LocalObjectStore store = new LocalObjectStore(directory)) {
      store.put("b", ByteBuffer.allocate(1));
      running.getOutputStream().close();
      assertThat(running.waitFor()).isZero();
      assertThat(store.get("a")).containsExactly(1, 2);
    }

    Process killed = writeHalf();
    killed.destroyForcibly().waitFor();
    // The lock files of the child's two stores, and the partial object.
    assertThat(temporaryFiles()).isEqualTo(3);
    new LocalObjectStore(directory).close();
    assertThat(temporaryFiles()).isZero();
  }
}
