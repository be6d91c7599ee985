package io.elanus.base.fs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

class OsErrorTest {
  /// Provokes the errors in a process whose C library translates them, if it has that language.
  @Test
  @EnabledOnOs(OS.LINUX)
  void recognizesErrorsInAnotherLanguage() throws Exception {
    ProcessBuilder command =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "--enable-native-access=ALL-UNNAMED",
                "-cp",
                System.getProperty("java.class.path"),
                OsErrorTest.class.getName())
            .redirectErrorStream(true);
    command.environment().put("LC_ALL", "C.UTF-8");
    command.environment().put("LANGUAGE", "de");
    Process process = command.start();
    String output = process.inputReader().readAllAsString();

    assertThat(process.waitFor()).as(output).isZero();
  }

  static void main() {
    // Nothing is mapped at the address 0.
    Throwable unreadable = catchThrowable(() -> Files.readAllBytes(Path.of("/proc/self/mem")));
    Throwable full = catchThrowable(() -> Files.write(Path.of("/dev/full"), new byte[1]));

    assertThat(OsError.values())
        .filteredOn(each -> each.isCauseOf(unreadable))
        .containsExactly(OsError.EIO);
    assertThat(OsError.values())
        .filteredOn(each -> each.isCauseOf(full))
        .containsExactly(OsError.ENOSPC);
  }

  @Test
  void looksOnlyAtTheErrorsOfTheSystem() {
    DbException named = DbException.withMessageSuffix(ErrorCode.IO_FAILED, "Input/output error");

    assertThat(OsError.EIO.isCauseOf(named)).isFalse();
    assertThat(OsError.EIO.isCauseOf(new IOException("Input/output error/a: Permission denied")))
        .isFalse();
    assertThat(OsError.EIO.isCauseOf(named.causedBy(new IOException("Input/output error"))))
        .isTrue();
  }
}
