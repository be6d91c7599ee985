package io.elanus.role.coord.catalog;

import static io.elanus.role.coord.fixture.CoordinatorFixture.DB;
import static io.elanus.role.coord.fixture.CoordinatorFixture.alias;
import static io.elanus.role.coord.fixture.CoordinatorFixture.drop;
import static io.elanus.role.coord.fixture.CoordinatorFixture.dropPartition;
import static io.elanus.role.coord.fixture.CoordinatorFixture.index;
import static io.elanus.role.coord.fixture.CoordinatorFixture.load;
import static io.elanus.role.coord.fixture.CoordinatorFixture.newCollection;
import static io.elanus.role.coord.fixture.CoordinatorFixture.partition;
import static io.elanus.role.coord.fixture.CoordinatorFixture.release;
import static io.elanus.role.coord.fixture.CoordinatorFixture.rename;
import static io.elanus.role.coord.fixture.CoordinatorFixture.schema;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.testkit.Scale;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.DdlRequest.AddFileResource;
import io.elanus.wire.service.DdlRequest.AlterAlias;
import io.elanus.wire.service.DdlRequest.DropAlias;
import io.elanus.wire.service.DdlRequest.DropIndex;
import io.elanus.wire.service.DdlRequest.RemoveFileResource;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Runs seeded, concurrent DDL on a few names under failed appends and crashes. Checks that the
/// in-memory catalog is consistent and equals the stored one.
class CatalogSimulationTest {
  private static final int SEEDS = Scale.sample(40);

  @Test
  void catalogStaysConsistentUnderRandomFaults() {
    for (int seed = 0; seed < SEEDS; seed++) {
      new Run(seed).run();
    }
  }

  private static final class Run {
    private final int seed;
    private final Rng rng;
    private final CoordinatorFixture fixture = new CoordinatorFixture();
    private final List<CompletableFuture<DdlResponse>> sent = new ArrayList<>();
    private CoordinatorFixture.Instance instance;

    Run(int seed) {
      this.seed = seed;
      this.rng = new Rng(seed);
      this.instance = startInstance();
    }

    private CoordinatorFixture.Instance startInstance() {
      return fixture.new Instance(new TestThreads(new Rng(rng.nextLong()))).start();
    }

    void run() {
      Rng faults = rng.split("faults");
      fixture.objects.put("words", new byte[] {'a'});
      fixture.wal.failBefore(_ -> faults.nextInt(20) == 0);
      fixture.wal.failAfter(_ -> faults.nextInt(20) == 0);
      for (int i = 0; i < 150; i++) {
        sent.add(instance.send(randomRequest()));
        for (int steps = rng.nextInt(40); steps > 0; steps--) {
          instance.threads.step();
        }
        if (rng.nextInt(40) == 0) {
          sent.clear(); // Requests in flight during a crash never complete.
          instance = startInstance();
        }
      }
      fixture.wal.failBefore(_ -> false);
      fixture.wal.failAfter(_ -> false);
      instance.threads.advance(Duration.ofMinutes(1));
      check();
    }

    private String name() {
      return "n" + rng.nextInt(4);
    }

    private String partitionName() {
      return "p" + rng.nextInt(2);
    }

    private DdlRequest randomRequest() {
      return switch (rng.nextInt(17)) {
        case 0, 1, 2 -> newCollection(schema(name()), 1 + rng.nextInt(2));
        case 3 -> drop(name());
        case 4 -> rename(name(), name());
        case 5 -> alias(name(), name());
        case 6 -> new AlterAlias(DB, name(), name());
        case 7 -> new DropAlias(DB, name());
        case 8 -> partition(name(), partitionName());
        case 9 -> dropPartition(name(), partitionName());
        case 10 -> index(name(), "vec", "");
        case 11 -> new DropIndex(DB, name(), "");
        case 12 -> rng.nextInt(2) == 0 ? load(name()) : load(name(), partitionName());
        case 13 -> new AddFileResource(name(), "words");
        case 14 -> new RemoveFileResource(name());
        case 15 -> newCollection(schema(name(), textField()), /* shards= */ 1);
        default -> rng.nextInt(2) == 0 ? release(name()) : release(name(), partitionName());
      };
    }

    /// Returns a field that uses all current file resources, which may be removed concurrently.
    private FieldSchema textField() {
      Map<String, String> files = new TreeMap<>();
      for (FileResourceMeta resource : instance.coordinator.catalogView().fileResources()) {
        files.put(resource.name(), resource.contentPath());
      }
      return FieldSchema.of(0, "text", DataType.VARCHAR).withFiles(files);
    }

    private void check() {
      for (CompletableFuture<DdlResponse> future : sent) {
        assertThat(future).as("completed, seed %d", seed).isDone();
        if (future.isCompletedExceptionally()) {
          assertThat(future.exceptionNow()).isInstanceOf(DbException.class);
        }
      }
      assertThat(instance.coordinator.lost()).isNotDone();
      CatalogView catalog = instance.coordinator.catalogView();
      checkNames(catalog);
      checkStored(catalog);
    }

    private void checkNames(CatalogView catalog) {
      TreeSet<String> names = new TreeSet<>();
      for (CollectionMeta meta : catalog.collections()) {
        assertThat(names.add(meta.name())).as("unique names, seed %d", seed).isTrue();
        assertThat(instance.collection(meta.name()).id()).isEqualTo(meta.id());
        assertThat(catalog.startPositions(meta.id())).hasSize(meta.shards());
        for (FieldSchema field : meta.schema().fields()) {
          assertThat(catalog.fileResources())
              .extracting(FileResourceMeta::contentPath)
              .as("referenced file resources exist, seed %d", seed)
              .containsAll(field.files().values());
        }
        LoadMeta load = catalog.load(meta.id());
        if (load != null) {
          assertThat(meta.partitions())
              .extracting(partition -> partition.id())
              .as("loaded partitions exist, seed %d", seed)
              .containsAll(load.partitions());
        }
      }
      for (int i = 0; i < 4; i++) {
        CollectionMeta found = instance.find(DB, "n" + i);
        if (found != null && !found.name().equals("n" + i)) {
          assertThat(names)
              .as("alias is not a collection name, seed %d", seed)
              .doesNotContain("n" + i);
          assertThat(instance.view(found.name()).aliases()).contains("n" + i);
        }
      }
    }

    private void checkStored(CatalogView catalog) {
      Catalog stored = new Catalog();
      stored
          .load(
              new FencedStore(fixture.backingStore),
              new RbacDefaults(CoordConfig.DEFAULT, () -> new UserMeta("nobody", "", "")),
              HybridTs.ZERO)
          .join();
      assertThat(catalog.collections()).isEqualTo(stored.collections());
      assertThat(catalog.loads()).isEqualTo(stored.loads());
      assertThat(catalog.fileResources()).isEqualTo(stored.fileResources());
      long capacity = 0;
      for (CollectionMeta meta : stored.collections()) {
        assertThat(catalog.indexes(meta.id())).isEqualTo(stored.indexes(meta.id()));
        assertThat(instance.view(meta.name()).aliases()).isEqualTo(stored.aliasesOf(meta.id()));
        capacity += (long) meta.shards() * meta.partitions().size();
      }
      Catalog live = (Catalog) catalog;
      assertThat(live.shardPartitionCount())
          .isEqualTo(stored.shardPartitionCount())
          .isEqualTo(capacity);
      assertThat(live.collectionCountOf(live.requireDatabase(DB)))
          .isEqualTo(stored.collectionCount());
      assertThat(live.collectionCount())
          .isEqualTo(stored.collectionCount())
          .isEqualTo(stored.collections().size());
    }
  }
}
