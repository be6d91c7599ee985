package io.elanus.engine.storage.object;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests which directories a [LocalObjectStore] syncs before a put returns.
class DirectorySyncTest {
  @TempDir Path directory = Path.of("unset");

  private final List<Path> synced = new ArrayList<>();

  @Test
  void syncsParentOfPreexistingEmptyDirectory() throws IOException {
    Path root = directory.resolve("store");
    LocalObjectStore store = new LocalObjectStore(root, synced::add);
    Files.createDirectories(root.resolve("a/b"));
    synced.clear();

    store.put("a/b/object", ByteBuffer.allocate(1));

    assertThat(synced).containsExactly(root.resolve("a"), root.resolve("a/b"));
  }

  @Test
  void syncsParentOfPreexistingRoot() throws IOException {
    Path root = Files.createDirectory(directory.resolve("store"));

    new LocalObjectStore(root, synced::add).close();

    assertThat(synced).startsWith(directory);
  }

  @Test
  void syncsOnlyOwnDirectoryWhenNotEmpty() {
    Path root = directory.resolve("store");
    LocalObjectStore store = new LocalObjectStore(root, synced::add);
    store.put("a/b/first", ByteBuffer.allocate(1));
    synced.clear();

    store.put("a/b/second", ByteBuffer.allocate(1));

    assertThat(synced).containsExactly(root.resolve("a/b"));
  }

  @Test
  void putSurvivesConcurrentDirectoryCreationAndRemoval() {
    Path root = directory.resolve("store");
    LocalObjectStore store =
        new LocalObjectStore(
            root,
            path -> {
              // Acts as another process that creates a/b just before the store does, and removes it
              // before the object is moved there.
              synced.add(path);
              if (synced.equals(List.of(directory, root))) {
                Files.createDirectory(root.resolve("a/b"));
              } else if (synced.equals(List.of(directory, root, root.resolve("a")))) {
                Files.delete(root.resolve("a/b"));
              }
            });
    synced.clear();

    store.put("a/b/object", ByteBuffer.allocate(1));

    assertThat(store.size("a/b/object")).hasValue(1);
  }
}
