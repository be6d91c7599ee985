package io.elanus.base.memory;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.Arena;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CanaryTest {
  private static final int OFFSET = 64 << 10;

  @Test
  void detectsATruncationButNotAnUnmapping(@TempDir Path directory) throws IOException {
    Canary canary;
    try (RandomAccessFile file = new RandomAccessFile(directory.resolve("f").toFile(), "rw");
        Arena arena = Arena.ofShared()) {
      file.setLength(OFFSET + 1);
      canary = Canary.of(file.getChannel().map(FileChannel.MapMode.READ_ONLY, OFFSET, 1, arena));
      assertThat(canary.isIntact()).isTrue();

      file.setLength(0);

      assertThat(canary.isIntact()).isFalse();
    }
    assertThat(canary.isIntact()).isTrue();
  }
}
