package io.elanus.base.loop;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

@EnabledOnOs(OS.LINUX)
class ThreadDiskReadsTest {
  @Test
  void agreesWithTheKernelsAccountOfTheThread(@TempDir Path directory) throws Exception {
    Path file = Files.write(directory.resolve("data"), new byte[1 << 16]);
    // Bypasses the page cache. Naming the class would cause a warning about a proprietary API.
    OpenOption direct =
        (OpenOption)
            Class.forName("com.sun.nio.file.ExtendedOpenOption").getField("DIRECT").get(null);
    try (FileChannel channel = FileChannel.open(file, direct)) {
      channel.read(ByteBuffer.allocateDirect(1 << 17).alignedSlice(1 << 16));
    } catch (IOException | UnsupportedOperationException e) {
      // The file system has no direct I/O, so only earlier reads are compared.
    }

    long before = accountedBytes();
    assertThat(ThreadDiskReads.bytes()).isBetween(before, accountedBytes());
  }

  private static long accountedBytes() throws IOException {
    return Files.readAllLines(Path.of("/proc/thread-self/io")).stream()
        .filter(line -> line.startsWith("read_bytes: "))
        .mapToLong(line -> Long.parseLong(line.substring("read_bytes: ".length())))
        .sum();
  }
}
