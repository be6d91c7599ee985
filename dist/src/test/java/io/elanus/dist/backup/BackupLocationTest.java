package io.elanus.dist.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BackupLocationTest {
  @Test
  void choosesTheProviderByTheScheme() {
    Map<String, String> account = Map.of("AZURE_STORAGE_ACCOUNT", "mine");

    assertThat(BackupLocation.configOf("s3://a/b/", account))
        .hasToString("S3 https://s3.us-east-1.amazonaws.com:443/a/b");
    assertThat(BackupLocation.configOf("gs://a/b", account).endpoint())
        .hasToString("https://storage.googleapis.com:443");
    assertThat(BackupLocation.configOf("az://a/b", account).useIam()).isTrue();
    assertThatThrownBy(() -> BackupLocation.configOf("az://a/b", Map.of()))
        .hasMessageContaining("AZURE_STORAGE_ACCOUNT");
    assertThatThrownBy(() -> BackupLocation.configOf("gcs://a/b", account))
        .hasMessageContaining("gs://BUCKET/PREFIX");
  }

  /// The class path of these tests lacks the libraries of the extra.
  @Test
  void namesTheMissingExtra() {
    for (String location : List.of("az://a/b", "gs://a/b")) {
      assertThatThrownBy(() ->
              BackupLocation.open(
                  location, Map.of("AZURE_STORAGE_ACCOUNT", "mine"), /* create= */ true))
          .hasMessageContaining("install 'elanus[cloud]'");
    }
  }

  @Test
  void rejectsSymbolicLinks(@TempDir Path location, @TempDir Path outside) throws IOException {
    Files.createSymbolicLink(location.resolve("backup-files"), outside);

    assertThatThrownBy(() -> BackupLocation.open(location.toString(), Map.of(), true))
        .hasMessageContaining("backup-files is a symbolic link");
  }

  @Test
  void createsAPrivateDirectory(@TempDir Path parent) throws IOException {
    Path location = parent.resolve("backups");

    BackupLocation.open(location.toString(), Map.of(), /* create= */ true).close();

    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(location)))
        .isEqualTo("rwx------");
  }

  @Test
  void rejectsEveryPathIntoADataDirectory(@TempDir Path root) throws IOException {
    Path data = root.resolve("data");
    Files.createDirectories(data.resolve("meta"));
    Files.createFile(data.resolve("FORMAT"));
    Files.createSymbolicLink(root.resolve("link"), data.resolve("meta"));
    Path moved = Files.createDirectory(root.resolve("moved"));
    Files.writeString(moved.resolve(".elanus-owner"), data.toRealPath() + "\n");
    Files.createSymbolicLink(data.resolve("objects"), moved);

    for (String location :
        List.of("link", "link/a/b", "link/../a", "new/../link/a", "data/objects/a", "moved/a")) {
      assertThatThrownBy(
              () -> BackupLocation.open(root + "/" + location, Map.of(), /* create= */ true))
          .as(location)
          .hasMessageContaining("within the data directory");
    }
  }
}
