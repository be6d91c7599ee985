package io.elanus.server.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.server.config.StartupException;
import io.elanus.server.embedded.Elanus;
import io.elanus.wire.meta.ClusterVersion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests what a server does with a data directory that someone else has prepared.
class DataDirectoryInputTest {
  @TempDir Path temp = Path.of("unset");
  private Path data = Path.of("unset");
  private Path outside = Path.of("unset");

  @BeforeEach
  void createDirectories() throws IOException {
    data = Files.createDirectory(temp.resolve("data"));
    outside = Files.createDirectory(temp.resolve("outside"));
    Files.writeString(data.resolve("FORMAT"), ClusterVersion.LATEST + "\n");
  }

  private void link(String name, Path target) throws IOException {
    Files.createDirectories(data.resolve(name).getParent());
    Files.createSymbolicLink(data.resolve(name), target);
  }

  private void assertRejected(String message) {
    assertThatThrownBy(() -> DataDirectory.open(data).close())
        .isInstanceOf(StartupException.class)
        .hasMessageContaining(message);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"LOCK", "logs", "wal", "objects/.tmp", "meta/rocks/LOG", "models", "models/a/b"})
  void rejectsLinksToTheOutside(String name) throws IOException {
    Path file = Files.writeString(temp.resolve("secret"), "mine");
    for (Path target : List.of(outside, file, outside.resolve("missing"))) {
      link(name, target);
      assertRejected(name + " is a symbolic link");
      Files.delete(data.resolve(name));
    }
    assertThat(outside).isEmptyDirectory();
  }

  @Test
  void rejectsAPipe() throws Exception {
    Process mkfifo = new ProcessBuilder("mkfifo", data.resolve("ballast.tmp").toString()).start();
    assertThat(mkfifo.waitFor()).isZero();

    assertRejected("ballast.tmp is neither");
  }

  @Test
  void usesLinksThatTheirTargetsAllow() throws IOException {
    for (String name : List.of("meta", "wal", "objects")) {
      link(name, Files.createDirectory(outside.resolve(name)));
      Files.writeString(outside.resolve(name).resolve(LinkCheck.CONSENT), data.toRealPath() + "\n");
    }
    link("models/a/model.onnx", Path.of("blob"));
    Files.createFile(data.resolve("models/a/blob"));

    Elanus.start(data).close();
    Elanus.start(Files.createSymbolicLink(temp.resolve("alias"), data)).close();

    assertThat(outside.resolve("meta/rocks/CURRENT")).exists();
    link("wal/nested", temp);
    assertRejected("nested is a symbolic link");
  }
}
