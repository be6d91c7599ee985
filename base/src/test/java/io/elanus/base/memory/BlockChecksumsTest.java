package io.elanus.base.memory;

import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BlockChecksumsTest {
  @Test
  void checksumOfATruncatedMappingFailsWithoutCrashingTheJvm(@TempDir Path directory)
      throws IOException {
    byte[] content = new byte[10_000];
    Arrays.fill(content, 3000, content.length, (byte) 7);
    CRC32C expected = new CRC32C();
    expected.update(content);
    Path path = Files.write(directory.resolve("file"), content);
    try (FileChannel file = FileChannel.open(path, READ, WRITE);
        Arena arena = Arena.ofConfined()) {
      MemorySegment mapped = file.map(FileChannel.MapMode.READ_ONLY, 0, content.length, arena);
      CRC32C actual = new CRC32C();
      BlockChecksums.update(actual, mapped);
      assertThat(actual.getValue()).isEqualTo(expected.getValue());

      file.truncate(0);

      assertThatThrownBy(() -> BlockChecksums.update(new CRC32C(), mapped))
          .isInstanceOf(InternalError.class);
    }
  }
}
