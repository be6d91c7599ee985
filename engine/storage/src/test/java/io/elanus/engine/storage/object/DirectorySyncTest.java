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

/// Which names of a [LocalObjectStore] are durable when a put answers.
class DirectorySyncTest {
  @TempDir Path folder = Path.of("unset");

  private final List<Path> synced = new ArrayList<>();

  @Test
  void aFolderThatAKilledProcessHadJustMadeIsDurableOnceItHoldsAnObject() throws IOException {
    Path root = folder.resolve("store");
    LocalObjectStore store = new LocalObjectStore(root, synced::add);
    Files.createDirectories(root.resolve("a/b"));
    synced.clear();

    store.put("a/b/object", ByteBuffer.allocate(1));

    assertThat(synced).containsExactly(root.resolve("a"), root.resolve("a/b"));
  }

  @Test
  void theStoresOwnFolderIsDurableAlsoWhenAKilledProcessHadJustMadeIt() throws IOException {
    Path root = Files.createDirectory(folder.resolve("store"));

    new LocalObjectStore(root, synced::add).close();

    assertThat(synced).startsWith(folder);
  }

  @Test
  void anObjectBesideOthersNeedsNoNameButItsOwn() {
    Path root = folder.resolve("store");
    LocalObjectStore store = new LocalObjectStore(root, synced::add);
    store.put("a/b/first", ByteBuffer.allocate(1));
    synced.clear();

    store.put("a/b/second", ByteBuffer.allocate(1));

    assertThat(synced).containsExactly(root.resolve("a/b"));
  }

  @Test
  void anObjectFindsAPlaceWhileAnotherProcessMakesAndRemovesItsFolder() {
    Path root = folder.resolve("store");
    LocalObjectStore store =
        new LocalObjectStore(
            root,
            made -> {
              synced.add(made);
              if (synced.equals(List.of(folder, root))) {
                Files.createDirectory(root.resolve("a/b"));
              } else if (synced.equals(List.of(folder, root, root.resolve("a")))) {
                Files.delete(root.resolve("a/b"));
              }
            });
    synced.clear();

    store.put("a/b/object", ByteBuffer.allocate(1));

    assertThat(store.size("a/b/object")).hasValue(1);
  }
}
