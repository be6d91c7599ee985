package io.elanus.role.coord.datacoord;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.NUMBER_FIELD;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static io.elanus.role.coord.fixture.DataCoordFixture.VECTOR_FIELD;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.SegmentMeta;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class IndexBacklogTest {
  /// Returns the catalog lookups of a restart at which each collection has one pending build.
  private static int lookupsOfRestart(int collections) {
    DataCoordFixture fixture = new DataCoordFixture(1);
    fixture.dataNode.autoComplete = false;
    CollectionMeta model = fixture.collection();
    Map<String, String> params = Map.of("index_type", "HNSW", "metric_type", "L2");
    for (int i = 2; i < 2 + collections; i++) {
      CollectionId id = new CollectionId(i);
      VChannel shard = VChannel.of(SHARD_0.pchannel(), id, 0);
      fixture.catalog.collections.put(
          id,
          new CollectionMeta(
              new CollectionMeta.Owner(model.owner().databaseId(), "default", id),
              model.schema(),
              List.of(shard),
              model.partitions(),
              model.options(),
              HybridTs.ZERO,
              HybridTs.ZERO));
      fixture.flush(
          i, new SegmentMeta.Location(id, PARTITION_1, shard), DataCoordFixture.stats(i, 2000));
      fixture.catalog.indexes.add(
          new IndexMeta(new IndexId(i), id, VECTOR_FIELD, "i", params, params, new HybridTs(1)));
    }
    int before = fixture.catalog.lookups;

    fixture.restart();

    assertThat(fixture.dataNode.builds).hasSize(2);
    return fixture.catalog.lookups - before;
  }

  @Test
  void recoveryIsLinearInTheNumberOfPendingBuilds() {
    assertThat(lookupsOfRestart(400)).isLessThan(5 * lookupsOfRestart(100));
  }

  private static DataCoordFixture withIndexes(int indexes, int segments, int rows) {
    DataCoordFixture fixture = new DataCoordFixture(1);
    fixture.dataNode.autoComplete = true;
    // Segments of different partitions are not merged.
    List<PartitionMeta> partitions =
        IntStream.range(0, segments)
            .mapToObj(i -> new PartitionMeta(new PartitionId(i + 1), "p" + i, HybridTs.ZERO))
            .toList();
    fixture.catalog.collections.put(COLLECTION_ID, fixture.collection().withPartitions(partitions));
    partitions.forEach(each -> fixture.flush(each.id().value(), each.id(), SHARD_0, rows));
    Map<String, String> params = Map.of("index_type", "INVERTED");
    for (int i = 1; i <= indexes; i++) {
      fixture.catalog.indexes.add(
          new IndexMeta(
              new IndexId(i),
              COLLECTION_ID,
              NUMBER_FIELD,
              "i" + i,
              params,
              params,
              new HybridTs(1)));
    }
    return fixture;
  }

  @Test
  void finishesMoreBuildsThanItQueues() {
    DataCoordFixture fixture = withIndexes(/* indexes= */ 30, /* segments= */ 40, /* rows= */ 2000);

    fixture.restart();

    assertThat(fixture.liveSegments()).hasSize(40).allMatch(each -> each.indexes().size() == 30);
  }

  @Test
  void smallSegmentListsOneIndexPerField() {
    DataCoordFixture fixture = withIndexes(/* indexes= */ 30, /* segments= */ 1, /* rows= */ 1);

    assertThat(fixture.liveSegments().getFirst().indexes()).hasSize(1);
  }
}
