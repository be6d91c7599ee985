package io.elanus.dist;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.bytes.Sha256;
import io.elanus.dist.backup.BackupLocation;
import io.elanus.server.node.DataDirectory;
import io.elanus.server.node.LinkCheck;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests offline backup and restore, including incremental, interrupted and corrupt backups.
class DataDirectoryBackupTest {
  @TempDir Path temp = Path.of("unset");

  private Path data = Path.of("unset");
  private Path backupDirectory = Path.of("unset");

  /// Creates a data directory with three files to back up: `FORMAT`, a WAL file and a manifest.
  /// `LOCK` and the server log are excluded from backups.
  @BeforeEach
  void makeData() throws Exception {
    data = temp.resolve("data");
    backupDirectory = temp.resolve("copy");
    DataDirectory.open(data).close();
    write(data, "wal/a/1.wal", "one");
    write(data, "objects/segments/1/manifest", "two");
    write(data, "logs/elanus.log", "not data");
  }

  private static void write(Path root, String name, String text) throws IOException {
    Path file = root.resolve(name);
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
  }

  private DataDirectoryBackup backup() {
    return new DataDirectoryBackup(backupDirectory);
  }

  @Test
  void restoresBackedUpFiles() throws Exception {
    assertThat(backup().create(data, _ -> {})).endsWith("3 files, 3 of them new");
    Path restored = temp.resolve("restored");

    assertThat(backup().restore(restored)).endsWith("3 files, 3 of them new");

    assertThat(restored.resolve("wal/a/1.wal")).hasContent("one");
    assertThat(restored.resolve("logs")).doesNotExist();
    DataDirectory.open(restored).close();
    assertThatThrownBy(() -> backup().restore(restored))
        .hasMessageContaining("already contains data");
  }

  @Test
  void ignoresLostAndFoundInBothDirectories() throws Exception {
    Path restored = temp.resolve("volume");
    write(data, "lost+found/#12", "recovered");
    write(restored, "lost+found/#13", "recovered");

    backup().create(data, _ -> {});

    assertThat(backup().restore(restored)).endsWith("3 files, 3 of them new");
  }

  @Test
  void rejectsTargetWithUnrelatedFiles() throws Exception {
    write(backupDirectory, "files/thesis.txt", "mine");
    write(backupDirectory, "SHA256SUMS", "0a  files/thesis.txt\n");

    assertThatThrownBy(() -> backup().create(data, _ -> {}))
        .hasMessageContaining("is not a backup");

    assertThat(backupDirectory.resolve("files/thesis.txt")).hasContent("mine");
  }

  @Test
  void incrementalBackupAppliesChangesAndDeletions() throws Exception {
    backup().create(data, _ -> {});
    write(data, "wal/a/1.wal", "ONE");
    Files.delete(data.resolve("objects/segments/1/manifest"));

    assertThat(backup().create(data, _ -> {})).endsWith("2 files, 1 of them new");

    assertThat(backupDirectory.resolve("files/wal/a/1.wal")).hasContent("ONE");
    assertThat(backupDirectory.resolve("files/objects/segments/1/manifest")).doesNotExist();
  }

  @Test
  void resumesInterruptedBackupAndRestore() throws Exception {
    backup().create(data, _ -> {});
    Files.move(
        backupDirectory.resolve("SHA256SUMS"), backupDirectory.resolve("SHA256SUMS.unfinished"));
    Path restored = temp.resolve("restored");
    assertThatThrownBy(() -> backup().restore(restored)).hasMessageContaining("is not complete");
    assertThat(backup().create(data, _ -> {})).endsWith("3 files, 0 of them new");

    write(restored, "wal/a/1.wal", "one");
    write(restored, "objects/segments/1/manifest", "tw");
    assertThat(backup().restore(restored)).endsWith("3 files, 2 of them new");
    assertThat(restored.resolve("objects/segments/1/manifest")).hasContent("two");
  }

  @Test
  void followsAllowedSymbolicLinks() throws Exception {
    Path disk = temp.resolve("disk");
    Files.move(data.resolve("objects"), disk);
    Files.createSymbolicLink(data.resolve("objects"), disk);
    Path link = Files.createSymbolicLink(temp.resolve("link"), data);
    write(disk, LinkCheck.CONSENT, temp.toRealPath().resolve("other") + "\n");
    assertThatThrownBy(() -> backup().create(link, _ -> {})).hasMessageContaining("symbolic link");
    write(disk, LinkCheck.CONSENT, data.toRealPath() + "\n");

    assertThat(backup().create(link, _ -> {})).endsWith("3 files, 3 of them new");
    assertThat(backupDirectory.resolve("files/objects/segments/1/manifest")).hasContent("two");
    assertThatThrownBy(() -> new DataDirectoryBackup(data.resolve("b")).create(link, _ -> {}))
        .hasMessageContaining("within");

    Files.move(disk, temp.resolve("away"));
    assertThatThrownBy(() -> backup().create(link, _ -> {})).hasMessageContaining("objects");
    assertThat(backupDirectory.resolve("files/objects/segments/1/manifest")).hasContent("two");
    assertThat(backupDirectory.resolve("SHA256SUMS")).exists();
  }

  @ParameterizedTest
  @ValueSource(strings = {"files/wal/a/1.wal", "files/wal/a/2.wal.part", "SHA256SUMS.new"})
  void rejectsLinksInABackup(String name) throws Exception {
    backup().create(data, _ -> {});
    write(data, "wal/a/2.wal", "new");
    write(temp, "secret", "one");
    Files.deleteIfExists(backupDirectory.resolve(name));
    Files.createSymbolicLink(backupDirectory.resolve(name), temp.resolve("secret"));

    assertThatThrownBy(() -> backup().restore(temp.resolve("restored"))).hasMessageContaining(name);
    assertThatThrownBy(() -> backup().create(data, _ -> {})).hasMessageContaining(name);

    assertThat(temp.resolve("secret")).hasContent("one");
    assertThat(temp.resolve("restored")).doesNotExist();
  }

  @Test
  void rejectsLinksInAnOnlineBackup() throws Exception {
    Files.createSymbolicLink(Files.createDirectory(backupDirectory).resolve("backup-files"), data);

    assertThatThrownBy(() -> BackupLocation.open(backupDirectory.toString(), Map.of(), true))
        .hasMessageContaining("backup-files is a symbolic link");
  }

  @Test
  void restoresAndDeletesOnlyKnownNames() throws Exception {
    backup().create(data, _ -> {});
    Path checksums = backupDirectory.resolve("SHA256SUMS");
    String checksum = Sha256.hex("one".getBytes(StandardCharsets.UTF_8));
    for (String name : List.of(".bashrc", "wal/../.profile", "meta/native/1/a.so")) {
      write(backupDirectory, "files/" + name, "one");
      Files.writeString(checksums, checksum + "  files/" + name + "\n", StandardOpenOption.APPEND);
    }
    Path restored = temp.resolve("restored");

    assertThat(backup().restore(restored)).endsWith("3 files, 3 of them new");
    assertThat(restored.toFile().list()).containsExactlyInAnyOrder("FORMAT", "wal", "objects");

    backup().create(data, _ -> {});
    assertThat(backupDirectory.resolve("files/.bashrc")).exists();
  }

  @Test
  void rejectsLeftoversOfAnotherRestore() throws Exception {
    backup().create(data, _ -> {});
    Path restored = temp.resolve("restored");
    write(restored, "wal/a/1.wal", "ONE");
    write(restored, "wal/a/1.wal.part", "O");
    write(restored, "wal/a/2.wal", "TWO");
    assertThatThrownBy(() -> backup().restore(restored)).hasMessageContaining("2.wal");

    Files.delete(restored.resolve("wal/a/2.wal"));
    assertThat(backup().restore(restored)).endsWith("3 files, 3 of them new");

    assertThat(restored.resolve("wal/a/1.wal")).hasContent("one");
    assertThat(restored.resolve("wal/a/1.wal.part")).doesNotExist();
  }

  @Test
  void restoresToRelativePath() throws Exception {
    backup().create(data, _ -> {});
    Path here = Path.of("").toAbsolutePath().relativize(temp.toAbsolutePath());

    assertThat(backup().restore(here.resolve("restored/."))).endsWith("3 files, 3 of them new");
    assertThat(temp.resolve("restored/wal/a/1.wal")).hasContent("one");
  }

  @Test
  void detectsCorruptionBeforeWritingFormatFile() throws Exception {
    backup().create(data, _ -> {});
    write(backupDirectory, "files/wal/a/1.wal", "0ne");
    Path restored = temp.resolve("restored");

    assertThatThrownBy(() -> backup().restore(restored))
        .hasMessageContaining("the backup is corrupt")
        .hasMessageContaining("1.wal");

    assertThat(restored.resolve("FORMAT")).doesNotExist();
    assertThat(restored.resolve("wal/a/1.wal")).doesNotExist();
  }

  @Test
  void rejectsLockedOrInvalidDirectories() throws Exception {
    try (DataDirectory _ = DataDirectory.open(data)) {
      assertThatThrownBy(() -> backup().create(data, _ -> {})).hasMessageContaining("is in use");
    }
    assertThatThrownBy(() -> backup().create(temp.resolve("none"), _ -> {}))
        .hasMessageContaining("not a data directory");
    assertThatThrownBy(() -> new DataDirectoryBackup(data.resolve("b")).create(data, _ -> {}))
        .hasMessageContaining("within");
    assertThatThrownBy(() -> backup().restore(temp.resolve("x")))
        .hasMessageContaining("is not a backup");
  }

  @Test
  void dataDirectoriesAndBackupsArePrivate() throws Exception {
    Path restored = temp.resolve("restored");
    backup().create(data, _ -> {});
    backup().restore(restored);

    for (Path directory :
        List.of(data, backupDirectory, backupDirectory.resolve("files"), restored)) {
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(directory)))
          .as("%s", directory)
          .isEqualTo("rwx------");
    }
  }
}
