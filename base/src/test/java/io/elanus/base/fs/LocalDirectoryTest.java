package io.elanus.base.fs;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LocalDirectoryTest {
  @Test
  void ignoresDirectoryThatCannotBeOpenedOnlyOnWindows(@TempDir Path root) {
    Path missing = root.resolve("missing");

    assertThatCode(() -> LocalDirectory.force(missing, "Windows 11")).doesNotThrowAnyException();
    assertThatThrownBy(() -> LocalDirectory.force(missing, "Linux"))
        .isInstanceOf(IOException.class);
  }
}
