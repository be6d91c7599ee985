package io.elanus.role.query.load;

import static io.elanus.role.query.load.QueryNodeFixture.CONTEXT;
import static io.elanus.role.query.load.QueryNodeFixture.INDEX_A;
import static io.elanus.role.query.load.QueryNodeFixture.INDEX_B;
import static io.elanus.role.query.load.QueryNodeFixture.REBUILT_INDEX_B;
import static io.elanus.role.query.load.QueryNodeFixture.SEGMENT;
import static io.elanus.role.query.load.QueryNodeFixture.VECTOR_FIELD_A;
import static io.elanus.role.query.load.QueryNodeFixture.VECTOR_FIELD_B;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.QueryNodeService.ListHeldSegments;
import io.elanus.wire.service.QueryNodeService.ReleaseSegments;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;

/// Tests loading a segment when one of its two vector indexes is corrupt.
///
/// [QueryNodeFixture] stores one segment with the keys 0 to 1499 and two vector fields with HNSW
/// indexes: A holds `(key, 0)` and B holds `(1500 - key, 0)`. The memory limit can be 0 because all
/// files are mapped.
class CorruptIndexLoadTest {
  private static final int VERSION_OFFSET = 8;
  private static final int SECTIONS_OFFSET = 52;
  private static final int SECTION_BYTES = 24;

  private final QueryNodeFixture fixture = new QueryNodeFixture(/* memoryLimitBytes= */ 0);

  private void assertLoadFailsWithIndexPath(SegmentMeta segment, String corruption) {
    assertThatThrownBy(() -> fixture.load(segment, INDEX_A, INDEX_B))
        .as(corruption)
        .isInstanceOfSatisfying(
            DbException.class,
            e -> {
              assertThat(e.code()).isEqualTo(ErrorCode.SEGMENT_LOAD_FAILED);
              assertThat(e.isRetriable()).isFalse();
              assertThat(e.objectKey()).isEqualTo(INDEX_B.path());
            })
        .hasMessageContaining(INDEX_B.path())
        .hasMessageNotContaining(INDEX_A.path());
  }

  /// Returns named ways to corrupt the index file.
  private Map<String, Runnable> corruptions() {
    byte[] good = fixture.store.get(INDEX_B.path());
    Map<String, Runnable> corruptions = new TreeMap<>();
    corruptions.put("flipped", () -> put(flipped(good, good.length / 2)));
    corruptions.put("magic", () -> put(flipped(good, 0)));
    corruptions.put("truncated", () -> put(Arrays.copyOf(good, good.length / 2)));
    corruptions.put("empty", () -> put(new byte[0]));
    corruptions.put("missing", () -> fixture.store.delete(INDEX_B.path()));
    return corruptions;
  }

  private void put(byte[] bytes) {
    fixture.store.put(INDEX_B.path(), bytes);
  }

  private static byte[] flipped(byte[] good, int offset) {
    byte[] bad = good.clone();
    for (int i = offset; i < offset + 64; i++) {
      bad[i] ^= (byte) 0xFF; // Longer than any padding.
    }
    return bad;
  }

  @Test
  void reportsCorruptIndexAndLoadsWithoutIt() {
    SegmentMeta segment = fixture.writeSegment();
    corruptions()
        .forEach((corruption, corrupt) -> {
          corrupt.run();
          assertLoadFailsWithIndexPath(segment, corruption);
          assertThat(fixture.node.acquire(SEGMENT)).isNull();

          fixture.load(segment, INDEX_A);

          assertThat(fixture.indexOf(VECTOR_FIELD_A)).isNotNull();
          assertThat(fixture.indexOf(VECTOR_FIELD_B)).isNull();
          fixture.assertBothFieldsSearchable();
          fixture.threads.await(
              fixture.node.release(CONTEXT, new ReleaseSegments(List.of(SEGMENT), /* epoch= */ 0)));
        });
  }

  @Test
  void doesNotBlameAnIntactIndexOfANewerVersion() {
    SegmentMeta segment = fixture.writeSegment();
    ByteBuffer file =
        ByteBuffer.wrap(fixture.store.get(INDEX_B.path())).order(ByteOrder.LITTLE_ENDIAN);
    file.putInt(VERSION_OFFSET, 1000);
    int checksumOffset =
        SECTIONS_OFFSET + Integer.BYTES + SECTION_BYTES * file.getInt(SECTIONS_OFFSET);
    CRC32C crc = new CRC32C();
    crc.update(file.array(), 0, checksumOffset);
    put(file.putInt(checksumOffset, (int) crc.getValue()).array());

    assertThatThrownBy(() -> fixture.load(segment, INDEX_A, INDEX_B))
        .hasMessageContainingAll(INDEX_B.path(), "format version 1000")
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.objectKey()).isNull());
  }

  @Test
  void searchThatFindsACorruptListDiscardsAndReportsTheIndex() {
    fixture.params = BuildParams.ivfFlat(/* nlist= */ 16);
    SegmentMeta segment = fixture.writeSegment();
    byte[] good = fixture.store.get(INDEX_B.path());
    // Padding makes the file large enough not to be warmed up. Its last section but one has the
    // lists.
    put(Arrays.copyOf(flipped(good, good.length - 1000), 2 << 20));
    fixture.load(segment, INDEX_A, INDEX_B);
    assertThat(fixture.indexOf(VECTOR_FIELD_B)).isNotNull();
    assertThat(reportedIndexes()).isEmpty();

    assertThatThrownBy(fixture::assertBothFieldsSearchable)
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.SERVICE_UNAVAILABLE))
        .hasMessageContainingAll(INDEX_B.path(), "checksum");

    fixture.assertBothFieldsSearchable();
    assertThat(reportedIndexes()).containsExactly(INDEX_B.path());
    fixture.load(segment, INDEX_A, REBUILT_INDEX_B);
    assertThat(fixture.indexOf(VECTOR_FIELD_B)).isNotNull();
    assertThat(reportedIndexes()).isEmpty();
  }

  private List<String> reportedIndexes() {
    var request = new ListHeldSegments(/* epoch= */ 0, /* withState= */ false);
    return fixture
        .threads
        .await(fixture.node.segments(CONTEXT, request))
        .segments()
        .getFirst()
        .corruptIndexes();
  }

  @Test
  void corruptIndexLeavesLoadedSegmentUnchanged() {
    SegmentMeta segment = fixture.writeSegment();
    fixture.load(segment, INDEX_A);
    VectorIndex intactIndex = fixture.indexOf(VECTOR_FIELD_A);
    corruptions()
        .forEach((corruption, corrupt) -> {
          corrupt.run();
          assertLoadFailsWithIndexPath(segment, corruption);

          assertThat(fixture.indexOf(VECTOR_FIELD_A)).isNotNull().isSameAs(intactIndex);
          assertThat(fixture.indexOf(VECTOR_FIELD_B)).isNull();
        });
    fixture.assertBothFieldsSearchable();

    fixture.load(segment, INDEX_A, REBUILT_INDEX_B);

    assertThat(fixture.indexOf(VECTOR_FIELD_A)).isSameAs(intactIndex);
    assertThat(fixture.indexOf(VECTOR_FIELD_B)).isNotNull();
    fixture.assertBothFieldsSearchable();
  }
}
