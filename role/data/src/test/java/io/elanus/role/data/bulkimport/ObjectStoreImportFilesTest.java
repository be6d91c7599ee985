package io.elanus.role.data.bulkimport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Proxy;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests which objects an import may read.
class ObjectStoreImportFilesTest {
  private final MemoryObjectStore store = new MemoryObjectStore();
  private final ImportFiles files = new ObjectStoreImportFiles(store);

  @ParameterizedTest
  @ValueSource(
      strings = {"import/segments/a.json", "bulk_data/x/1.csv", "/data/1/id.npy", "a.json"})
  void readsFilesOfClients(String path) {
    store.put(path.replaceFirst("^/", ""), new byte[] {1, 2});

    assertThat(files.range(path, 1, 1)).containsExactly(2);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "segments/1/a.json",
        "/deltas/1.json",
        "Indexes/a.csv",
        "file-resources/1/a.csv",
        "backup/snapshot.json",
        "backup/segments/1/a.json"
      })
  void rejectsObjectsOfTheServer(String path) {
    store.put(path.replaceFirst("^/", ""), new byte[] {1, 2});

    assertThatThrownBy(() -> files.open(path)).hasMessageContaining("reserved for the server");
    assertThatThrownBy(() -> files.range(path, 0, 1))
        .hasMessageContaining("reserved for the server");
  }

  @Test
  void explainsADenialOutsideTheRootPath() {
    store.put("bulk_data/inside.csv", new byte[3]);
    ObjectStore denied =
        storeWith(
            "size",
            () -> {
              throw DbException.withMessageSuffix(ErrorCode.IO_FAILED, "Access Denied");
            });
    ImportFiles limited = new ObjectStoreImportFiles(storeWith("bucket", () -> denied));

    assertThat(limited.sizeBytes("bulk_data/inside.csv")).isEqualTo(3);
    assertThatThrownBy(() -> limited.sizeBytes("bulk_data/outside.csv"))
        .hasMessageContainingAll("does not exist below minio.rootPath", "Access Denied");
  }

  /// Returns the store with another implementation of the method `name`.
  private ObjectStore storeWith(String name, Supplier<?> result) {
    return (ObjectStore)
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {ObjectStore.class},
            (_, method, arguments) ->
                method.getName().equals(name) ? result.get() : method.invoke(store, arguments));
  }

  @Test
  void countsTheBytesThatWereRead() throws IOException {
    store.put("a.csv", new byte[8]);
    CountingImportFiles counted = new CountingImportFiles(files, 8);

    try (InputStream in = counted.open("a.csv")) {
      in.readNBytes(2);
    }
    counted.range("a.csv", 4, 2);

    assertThat(counted.fraction()).isEqualTo(0.5);
  }
}
