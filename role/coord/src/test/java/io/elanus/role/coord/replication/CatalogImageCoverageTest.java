package io.elanus.role.coord.replication;

import static io.elanus.role.coord.fixture.CoordinatorFixture.CONTEXT;
import static io.elanus.role.coord.fixture.CoordinatorFixture.DB;
import static io.elanus.role.coord.fixture.CoordinatorFixture.alias;
import static io.elanus.role.coord.fixture.CoordinatorFixture.drop;
import static io.elanus.role.coord.fixture.CoordinatorFixture.index;
import static io.elanus.role.coord.fixture.CoordinatorFixture.load;
import static io.elanus.role.coord.fixture.CoordinatorFixture.newCollection;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.catalog.CatalogKeys;
import io.elanus.role.coord.catalog.RbacDefaults;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import io.elanus.wire.service.DdlRequest;
import java.lang.reflect.Field;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;

/// Tests that [CatalogImage] has every kind of record in [CatalogKeys]. Backups, initial copies and
/// the verification of replicas all use the image, so none of them would notice an omission.
class CatalogImageCoverageTest {
  /// The constants of [CatalogKeys] whose records need not be in the image.
  private static final Set<String> EXEMPT =
      Set.of(
          // The common prefix of the others.
          "ROOT",
          // Positions in this cluster's WAL. A copy gets its own when it creates the collection.
          "START_POSITIONS",
          // A time tick of this cluster, which only its own open iterators are compared with.
          "PARTITION_DROPS",
          // This cluster's own role and epochs. The image has only the topology, which all share.
          "REPLICATION_STATE");

  private final CoordinatorFixture fixture = new CoordinatorFixture();
  private final CoordinatorFixture.Instance instance = fixture.start();
  private final TestThreads threads = instance.threads;

  @Test
  void everyKindOfRecordIsInTheImageOrExempt() throws IllegalAccessException {
    List<String> defaults = entries().stream().map(KeyValue::key).toList();
    createOneOfEachKind();
    CatalogImage complete = imageWithout(_ -> false);
    assertThat(imageWithout(_ -> false)).as("images can be compared").isEqualTo(complete);

    List<String> omitted = new ArrayList<>();
    for (Field constant : CatalogKeys.class.getDeclaredFields()) {
      constant.setAccessible(true);
      if (constant.get(null) instanceof String prefix
          && !EXEMPT.contains(constant.getName())
          && imageWithout(key -> key.startsWith(prefix) && !defaults.contains(key))
              .equals(complete)) {
        omitted.add(constant.getName());
      }
    }

    assertThat(omitted)
        .as("add these to CatalogImage.of and createOneOfEachKind, or to EXEMPT with the reason")
        .isEmpty();
  }

  private void createOneOfEachKind() {
    fixture.objects.put("words.txt", new byte[1]);
    GrantMeta.Scope scope = new GrantMeta.Scope(DB, Privileges.COLLECTION, "c");
    GrantMeta grant = new GrantMeta("reader", scope, "Search", UserMeta.ROOT);
    List.of(
            new DdlRequest.CreateDatabase("other", Map.of()),
            new DdlRequest.AddFileResource("words", "words.txt"),
            new DdlRequest.CreateResourceGroup("group", ResourceGroupMeta.Config.EMPTY),
            newCollection("dropped"),
            drop("dropped"),
            newCollection("c"),
            alias("c", "a"),
            index("c", "vec", "i"),
            load("c"),
            new DdlRequest.SetPrincipalTags(DB, "c", "ann", Map.of("level", "1")),
            new DdlRequest.CreateCredential("ann", "hash", ""),
            new DdlRequest.CreateRole("reader", ""),
            new DdlRequest.OperatePrivilege(grant, /* typed= */ false, /* revoke= */ false),
            new DdlRequest.CreatePrivilegeGroup("privileges"))
        .forEach(instance::ddl);

    // A snapshot waits for the flush of its shard.
    var snapshot = instance.send(new DdlRequest.CreateSnapshot(DB, "c", "s", ""));
    threads.pump();
    VChannel shard = instance.collection("c").vchannels().getFirst();
    var flushed =
        new ChannelCheckpoint(shard, new MessageId(1000), new HybridTs(Long.MAX_VALUE / 2));
    threads.await(instance.coordinator.dataCoord().reportCheckpoint(CONTEXT, flushed));
    threads.await(snapshot, Duration.ofSeconds(10));
  }

  private List<KeyValue> entries() {
    return threads.await(fixture.backingStore.range(KeyRange.ALL)).entries();
  }

  /// Returns the image of a catalog that is loaded from all entries but the `lost` ones.
  private CatalogImage imageWithout(Predicate<String> lost) {
    MetaStore copy = new MemoryMetaStore(threads.clock(), threads.timers());
    for (KeyValue entry : entries()) {
      if (!lost.test(entry.key())) {
        threads.await(copy.txn(Txn.put(entry.key(), entry.value())));
      }
    }
    RbacDefaults defaults =
        new RbacDefaults(
            fixture.config,
            () -> {
              throw new AssertionError("the root user is stored");
            });
    Catalog catalog = new Catalog();
    threads.await(catalog.load(new FencedStore(copy), defaults, HybridTs.ZERO));
    return CatalogImage.of(catalog, /* withRetained= */ true);
  }
}
