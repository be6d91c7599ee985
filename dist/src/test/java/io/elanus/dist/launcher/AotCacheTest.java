package io.elanus.dist.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class AotCacheTest {
  private static final Path KERNEL_SOURCES =
      Path.of("../engine/index/src/main/java/io/elanus/engine/index/vector/kernel");

  /// The JVM ignores a compile command for a class that does not exist.
  @Test
  void namesEveryClassThatUsesTheVectorApi() throws IOException {
    List<String> kernels = new ArrayList<>();
    try (DirectoryStream<Path> sources = Files.newDirectoryStream(KERNEL_SOURCES)) {
      for (Path source : sources) {
        if (Files.readString(source).contains("import jdk.incubator.vector.")) {
          kernels.add(source.getFileName().toString().replace(".java", ""));
        }
      }
    }

    assertThat(AotCache.KERNELS).containsExactlyInAnyOrderElementsOf(kernels);
  }
}
