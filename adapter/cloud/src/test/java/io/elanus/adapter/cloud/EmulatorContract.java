package io.elanus.adapter.cloud;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.random.Rng;
import io.elanus.engine.log.object.ObjectWalContract;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.PersistentObjectStoreContract;
import io.elanus.testkit.CloudEmulator;
import io.elanus.testkit.Seeds;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/// Runs the contracts of the object store and the WAL, which includes fencing, against an emulator.
@Tag("long")
@Tag("cloud")
@Timeout(300)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class EmulatorContract {
  private final Cloud cloud;
  private final CloudEmulator emulator;
  private final Path temp;
  private final AtomicInteger buckets = new AtomicInteger();

  EmulatorContract(Cloud cloud, CloudEmulator emulator, Path directory) {
    this.cloud = cloud;
    this.emulator = emulator;
    this.temp = directory.resolve("temp");
  }

  @AfterAll
  void stop() {
    emulator.close();
  }

  private String newBucket() {
    return "bucket-" + buckets.incrementAndGet();
  }

  private ObjectStore connect(String bucket, boolean create) {
    return cloud.open(Map.of("minio.bucketName", bucket), emulator.environment(), temp, create);
  }

  @Nested
  class Wal extends ObjectWalContract {
    @AutoClose private final ObjectStore objects = connect(newBucket(), /* create= */ true);

    @Override
    protected ObjectStore objects() {
      return objects;
    }
  }

  @Nested
  class Store extends PersistentObjectStoreContract {
    private final String bucket = newBucket();

    @Override
    protected ObjectStore open() {
      return connect(bucket, /* create= */ true);
    }

    @Test
    void namesAMissingBucket() {
      assertThatThrownBy(() -> connect("absent", /* create= */ false))
          .hasMessageContainingAll("/absent/files/", "the bucket is missing");
    }

    @Test
    void keepsSpecialCharactersInKeys() {
      for (String key : List.of("a b", "a+b", "a%20b", "a%2Fb", "100%", "a?b#c&d=e", "é/千")) {
        store.put(key, bytes(key));

        assertThat(store.get(key)).isEqualTo(bytes(key));
        assertThat(store.bucket().get("files/" + key)).isEqualTo(bytes(key));
        assertThat(store.list(key)).containsExactly(new ObjectStat(key, bytes(key).length));
        assertThat(store.delete(key)).isTrue();
      }
    }

    @Test
    void uploadsLargeObjectsFromEverySource() {
      byte[] content = Seeds.bytes(new Rng(3), (9 << 20) + 1);

      store.put("file", out -> out.write(ByteBuffer.wrap(content)));
      store.put("direct", ByteBuffer.allocateDirect(content.length).put(content).flip());
      assertThat(store.putIfAbsent("once", content)).isTrue();
      assertThat(store.putIfAbsent("once", new byte[content.length])).isFalse();

      for (String key : List.of("file", "direct", "once")) {
        try (Arena arena = Arena.ofConfined()) {
          byte[] read = store.map(key, arena).toArray(ValueLayout.JAVA_BYTE);
          assertThat(Arrays.mismatch(read, content)).as(key).isEqualTo(-1);
        }
      }
    }

    @Test
    void concurrentLargeUploadsDoNotMix() throws Exception {
      List<byte[]> contents =
          List.of(Seeds.bytes(new Rng(1), 9 << 20), Seeds.bytes(new Rng(2), 9 << 20));
      try (ExecutorService pool = Executors.newFixedThreadPool(2)) {
        List<Callable<Object>> uploads =
            contents.stream().map(each -> Executors.callable(() -> store.put("a", each))).toList();
        for (Future<Object> upload : pool.invokeAll(uploads)) {
          upload.get();
        }
      }

      byte[] read = store.get("a");
      assertThat(contents.stream().anyMatch(each -> Arrays.equals(each, read))).isTrue();
    }
  }
}
