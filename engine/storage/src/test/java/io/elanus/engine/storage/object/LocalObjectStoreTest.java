package io.elanus.engine.storage.object;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Runs the store contract and tests the cleanup of temporary files and empty directories.
class LocalObjectStoreTest extends PersistentObjectStoreContract {
  @TempDir Path directory;

  @Override
  protected ObjectStore open() {
    return new LocalObjectStore(directory.resolve("objects"));
  }

  private static List<Path> descendants(Path directory) throws IOException {
    try (Stream<Path> found = Files.walk(directory)) {
      return found.filter(path -> !path.equals(directory)).toList();
    }
  }

  /// Moves `name` out of the store, and links it as the hardening guide describes.
  private void moveAndLink(String name) throws IOException {
    Path moved = Files.move(directory.resolve(name), directory.resolve("moved"));
    Files.writeString(moved.resolve(".elanus-owner"), directory.toString());
    Files.createSymbolicLink(directory.resolve(name), moved);
  }

  @Test
  void listsARootThatIsALink() throws IOException {
    store.put("segments/1", bytes("1"));
    moveAndLink("objects");

    for (String prefix : List.of("", "seg", "segments/")) {
      assertThat(store.list(prefix)).map(ObjectStat::key).containsExactly("segments/1");
    }
  }

  @Test
  void listsALinkedDirectoryOnlyWithItsConsent() throws IOException {
    store.put("segments/1/a", bytes("1"));
    moveAndLink("objects/segments");
    assertThat(store.list("segments/")).map(ObjectStat::key).containsExactly("segments/1/a");

    Files.delete(directory.resolve("moved/.elanus-owner"));
    assertThat(store.list("segments/")).isEmpty();
  }

  @Test
  void doesNotTakeALinkForAnEmptyDirectory() throws IOException {
    store.put("segments/1/a", bytes("1"));
    store.put("segments/2/a", bytes("2"));
    moveAndLink("objects/segments");

    store.delete("segments/1/a");

    assertThat(store.get("segments/2/a")).isEqualTo(bytes("2"));
  }

  @Test
  void keepsUnknownFilesInTheTempDirectory() throws IOException {
    Path draft = Files.writeString(directory.resolve("objects/.tmp/draft.txt"), "mine");

    store.close();
    store = open();

    assertThat(draft).hasContent("mine");
  }

  @Test
  void deletesOrphanedTempFilesOnOpen() throws IOException {
    store.put("a", bytes("1"));
    Path temp = directory.resolve("objects/.tmp");
    // Leftovers of two dead processes: owner 17 has no lock file, and owner 18's is not locked.
    Files.write(temp.resolve("17.1"), bytes("half of an object"));
    Files.write(temp.resolve("18.1"), bytes("half of an object"));
    Files.write(temp.resolve("18.lock"), bytes(""));

    store.close();
    assertThat(descendants(temp)).hasSize(3);
    store = open();

    assertThat(descendants(temp)).singleElement().asString().endsWith(".lock");
    assertThat(store.list("")).hasSize(1);
  }

  @Test
  void keepsTempFilesOfOtherOpenStores() {
    store.put(
        "a",
        out -> {
          out.write(ByteBuffer.wrap(bytes("begun, ")));
          try (ObjectStore other = open()) {
            other.put("b", bytes("other"));
            other.put("c", bytes("other"));
          }
          out.write(ByteBuffer.wrap(bytes("ended")));
        });

    assertThat(store.get("a")).isEqualTo(bytes("begun, ended"));
    assertThat(store.get("b")).isEqualTo(bytes("other"));
  }

  @Test
  void leavesNoTempFiles() throws IOException {
    store.put("a/b", bytes("1"));
    store.putIfAbsent("a/b", bytes("1"));
    store.putIfAbsent("a/c", bytes("1"));

    store.close();

    assertThat(descendants(directory.resolve("objects/.tmp"))).isEmpty();
  }

  @Test
  void removesEmptyDirectories() throws IOException {
    store.put("a/b/c", bytes("1"));
    store.put("a/d", bytes("1"));

    store.delete("a/b/c");

    assertThat(directory.resolve("objects/a/b")).doesNotExist();
    assertThat(directory.resolve("objects/a/d")).exists();
    store.delete("a/d");
    assertThat(directory.resolve("objects/a")).doesNotExist();
    assertThat(directory.resolve("objects/.tmp")).exists();
  }

  @Test
  void keyIsNeverBothObjectAndDirectory() {
    assertKeyIsNeverBothObjectAndDirectory();
  }
}
