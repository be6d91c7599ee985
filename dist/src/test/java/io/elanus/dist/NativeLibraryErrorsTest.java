package io.elanus.dist;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.server.embedded.Elanus;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/// Tests that commands say what to do if they cannot load a native library.
@Tag("full")
@EnabledOnOs(OS.LINUX)
@Timeout(300)
class NativeLibraryErrorsTest {
  @TempDir private Path directory;
  @TempDir private Path temporary;

  @Test
  void serverNamesTmpdir() throws Exception {
    assertNamesTmpdir("RocksDB", standalone());
  }

  @Test
  void serverSaysThatMuslIsNotSupported() throws Exception {
    ProcessBuilder server = standalone();
    server.environment().put("ROCKSDB_MUSL_LIBC", "true");

    assertThat(run(server, /* status= */ 1)).contains("musl", "glibc").doesNotContain("TMPDIR");
  }

  @Test
  void importAndExportNameTmpdir() throws Exception {
    String table =
        Files.writeString(directory.resolve("rows.jsonl"), "{\"id\": 1, \"vector\": [0.5, 1.5]}")
            .toString();
    String compressed = Files.writeString(directory.resolve("other.csv.zst"), "unread").toString();
    String exported = directory.resolve("rows.parquet").toString();
    try (Elanus server = Elanus.inMemory()) {
      String uri = "--uri=" + server.uri();
      run(command("import", table, "--collection=rows", uri), /* status= */ 0);
      run(command("export", "rows", uri), /* status= */ 0);

      assertNamesTmpdir("Snappy", command("export", "rows", "--force", uri));
      assertNamesTmpdir("the codec SNAPPY", command("import", exported, "--collection=copy", uri));
      assertNamesTmpdir("Zstandard", command("import", compressed, "--collection=other", uri));
    }
  }

  private void assertNamesTmpdir(String library, ProcessBuilder command) throws Exception {
    String mount = "mount -t tmpfs -o noexec none \"$0\" && exec \"$@\"";
    command.command().addAll(0, List.of("unshare", "-rm", "sh", "-c", mount, temporary.toString()));

    assertThat(run(command, /* status= */ 1))
        .contains("native library of " + library, temporary.toString(), "noexec", "TMPDIR");
  }

  private ProcessBuilder standalone() {
    return command("standalone", "--data=data", "--port=0", "--management-port=0", "--stop-on-eof");
  }

  private ProcessBuilder command(String... arguments) {
    ProcessBuilder builder =
        new ProcessBuilder(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "--enable-native-access=ALL-UNNAMED",
            "-XX:TieredStopAtLevel=1",
            "-Djava.io.tmpdir=" + temporary,
            "-cp",
            System.getProperty("java.class.path"),
            Main.class.getName());
    builder.command().addAll(List.of(arguments));
    return builder.directory(directory.toFile()).redirectErrorStream(true);
  }

  private static String run(ProcessBuilder command, int status) throws Exception {
    Process process = command.start();
    String output = process.inputReader().readAllAsString();
    assertThat(process.waitFor()).as(output).isEqualTo(status);
    assertThat(output).doesNotContain("\tat ");
    return output;
  }
}
