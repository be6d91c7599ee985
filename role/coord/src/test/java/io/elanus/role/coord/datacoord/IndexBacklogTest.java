package io.elanus.role.coord.datacoord;

import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static io.elanus.role.coord.fixture.DataCoordFixture.VECTOR_FIELD;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import java.util.List;
import java.util.Map;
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
}
