package io.elanus.role.proxy.ddl;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.id.FieldId;
import io.elanus.base.id.IndexId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.node.FakeCluster;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests the validation and normalization of DDL requests before they reach the coordinator.
///
/// [FakeCluster] serves the collection `c`, whose field `v` is a vector, and records forwarded
/// requests in `ddls`.
class DdlTaskTest {
  private static final CallContext CONTEXT = CallContext.background("test");

  @Test
  void rejectsMaxLengthOnNonStringField() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
    DdlRequest longer =
        new DdlRequest.AlterField("default", "c", "v", Map.of("max_length", "9"), List.of());

    assertThatThrownBy(() -> cluster.proxy().ddl(CONTEXT, longer).join())
        .hasMessageContaining("v can not modify the maxlength for non-string types");
    assertThat(cluster.ddls).isEmpty();
  }

  @Test
  void rejectsSnapshotWithInvalidIndexParameters() {
    CollectionMeta meta = FakeCluster.collection(/* shards= */ 1);
    FakeCluster cluster = new FakeCluster(meta);
    Map<String, String> params = Map.of("index_type", "HNSW", "metric_type", "L2", "M", "99999999");
    FieldId field = meta.schema().vectorFields().getFirst().id();
    cluster.exportedIndexes =
        List.of(
            new IndexMeta(new IndexId(1), meta.id(), field, "i", Map.of(), params, HybridTs.ZERO));
    DdlRequest restore = new DdlRequest.RestoreExternalSnapshot("uri", "default", "copy");

    assertThatThrownBy(cluster.proxy().ddl(CONTEXT, restore)::join)
        .hasMessageContaining("99999999");
    assertThat(cluster.ddls).isEmpty();
  }

  @Test
  void restoresGrantsIntoDefaultDatabase() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
    DdlRequest.RestoreRBAC backup = backup("");

    cluster.proxy().ddl(CONTEXT, backup).join();

    assertThat(cluster.ddls).containsExactly(backup("default"));
  }

  private static DdlRequest.RestoreRBAC backup(String database) {
    GrantMeta.Scope scope = new GrantMeta.Scope(database, "Collection", "c");
    return new DdlRequest.RestoreRBAC(
        List.of(), List.of(), List.of(new GrantMeta("reader", scope, "Search", "root")), List.of());
  }
}
