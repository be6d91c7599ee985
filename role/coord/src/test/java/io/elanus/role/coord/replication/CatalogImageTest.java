package io.elanus.role.coord.replication;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.bytes.Sha256;
import io.elanus.base.column.SegmentStats;
import io.elanus.base.column.SegmentStats.StoredFields;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests the digests with which clusters compare their catalogs.
class CatalogImageTest {
  private final CollectionMeta collection = new DataCoordFixture(/* shards= */ 1).collection();
  private final ChannelMapping mapping =
      new ChannelMapping(List.of(SHARD_0.pchannel()), List.of(SHARD_0.pchannel()));

  @Test
  void digestOfASnapshotEqualsThatOfABuildWithoutStoredFields() {
    String earlier =
        new String(WireJson.write(mapping.map(snapshot(/* fields= */ null))), UTF_8)
            .replaceAll(",\"(createdTs|updateTs)\":\\d+|,\"fields\":null", "");
    Map<String, String> expected = Map.of("s", Sha256.hex(earlier.getBytes(UTF_8)));

    assertThat(digestsOf(snapshot(/* fields= */ null))).isEqualTo(expected);
    assertThat(digestsOf(snapshot(StoredFields.of(collection.schema())))).isEqualTo(expected);
  }

  private Map<String, String> digestsOf(Message.Broadcast snapshot) {
    return new CatalogImage(
            ReplicateConfig.NONE, List.of(), Set.of(), Map.of("s", snapshot), Map.of(), Map.of())
        .digests(mapping);
  }

  private Message.Broadcast snapshot(@Nullable StoredFields fields) {
    HybridTs ts = new HybridTs(1);
    SegmentMeta segment =
        SegmentMeta.flushed(
            new SegmentId(1),
            new SegmentMeta.Location(COLLECTION_ID, PARTITION_1, SHARD_0),
            "segments/1",
            new SegmentStats(1, 1, ts, ts, 0, List.of(), 0, fields));
    SnapshotMeta.Contents contents = new SnapshotMeta.Contents(ts, List.of(segment), List.of());
    return new Message.CreateSnapshot(
        new SnapshotMeta(/* id= */ 7, "s", "", collection, List.of(), contents, List.of()));
  }
}
