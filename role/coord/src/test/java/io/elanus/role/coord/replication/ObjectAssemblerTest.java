package io.elanus.role.coord.replication;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.wire.service.ReplicationRequest.PutObject;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests how a secondary stores the parts of an uploaded object.
class ObjectAssemblerTest {
  private static final String KEY = "segments/1/2";
  private static final int PART = PutObject.PART_BYTES;

  private final MemoryObjectStore store = new MemoryObjectStore();

  private static byte[] content(int size) {
    byte[] bytes = new byte[size];
    new Random(size).nextBytes(bytes);
    return bytes;
  }

  private void put(byte[] content, int part) {
    byte[] data =
        Arrays.copyOfRange(content, part * PART, Math.min(content.length, (part + 1) * PART));
    ObjectAssembler.put(store, new PutObject(/* epoch= */ 1, KEY, content.length, part, data));
  }

  private void assertRejected(String key, long sizeBytes, int part, int dataBytes) {
    assertThatThrownBy(() ->
            ObjectAssembler.put(
                store, new PutObject(/* epoch= */ 1, key, sizeBytes, part, new byte[dataBytes])))
        .isInstanceOf(DbException.class);
    assertThat(store.list("")).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, PART, PART + 1, 2 * PART, 2 * PART + 1})
  void objectAppearsWithItsLastPartEvenIfEveryPartIsRetried(int size) {
    byte[] content = content(size);

    for (int part = 0; part < PutObject.partCount(size); part++) {
      assertThat(store.exists(KEY)).isFalse();
      put(content, part);
      put(content, part);
    }

    assertThat(Arrays.mismatch(store.get(KEY), content)).isEqualTo(-1);
    assertThat(store.list("")).extracting(ObjectStat::key).containsExactly(KEY);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, PART + 1})
  void delayedDuplicateDoesNotOverwriteAnObjectThatWasRewrittenSince(int size) {
    byte[] content = content(size);
    byte[] rewritten = content(7);
    store.put(KEY, rewritten);

    for (int part = 0; part < PutObject.partCount(size); part++) {
      put(content, part);
    }

    assertThat(store.get(KEY)).isEqualTo(rewritten);
  }

  @Test
  void objectWithAMissingPartDoesNotAppear() {
    byte[] content = content(2 * PART + 1);
    put(content, 0);

    assertThatThrownBy(() -> put(content, 2)).isInstanceOf(DbException.class);

    assertThat(store.list(""))
        .extracting(ObjectStat::key)
        .singleElement()
        .matches(ObjectAssembler::isPart);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"import/rows.jsonl", "segments/../meta", "/segments/1", "segments/1.upload-0"})
  void keyOutsideTheReplicatedDirectoriesIsRejected(String key) {
    assertRejected(key, /* sizeBytes= */ 1, /* part= */ 0, /* dataBytes= */ 1);
  }

  @Test
  void partOfTheWrongNumberOrSizeIsRejected() {
    assertRejected(KEY, /* sizeBytes= */ -1, /* part= */ 0, /* dataBytes= */ 0);
    assertRejected(KEY, /* sizeBytes= */ Long.MAX_VALUE, /* part= */ 0, /* dataBytes= */ PART);
    assertRejected(KEY, /* sizeBytes= */ 2, /* part= */ 0, /* dataBytes= */ 1);
    assertRejected(KEY, /* sizeBytes= */ PART + 1, /* part= */ 0, /* dataBytes= */ 1);
    assertRejected(KEY, /* sizeBytes= */ PART, /* part= */ 1, /* dataBytes= */ 0);
    assertRejected(KEY, /* sizeBytes= */ PART, /* part= */ -1, /* dataBytes= */ PART);
  }
}
