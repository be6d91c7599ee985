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
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CatalogService.DdlReply;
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

/// DDL of every kind from many clients at once, over few names, in random interleavings, with lost
/// appends and crashes; each run from one seed. At the end the catalog in memory is what the store
/// holds, and is consistent in itself.
class CatalogSimulationTest {
  private static final int SEEDS = 40;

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
    private final List<CompletableFuture<DdlReply>> sent = new ArrayList<>();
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
          sent.clear(); // Nobody hears of what a crash cut off.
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
        case 15 -> newCollection(schema(name(), textField()), 1);
        default -> rng.nextInt(2) == 0 ? release(name()) : release(name(), partitionName());
      };
    }

    /// A field that uses whatever files there are now; they may go before its collection is made.
    private FieldSchema textField() {
      Map<String, String> files = new TreeMap<>();
      for (FileResourceMeta resource : instance.coordinator.catalogView().fileResources()) {
        files.put(resource.name(), resource.contentPath());
      }
      return FieldSchema.of(0, "text", DataType.VARCHAR).withFiles(files);
    }

    private void check() {
      for (CompletableFuture<DdlReply> future : sent) {
        assertThat(future).as("answered, seed %d", seed).isDone();
        future.handle((_, failure) -> {
          if (failure != null) {
            Throwable cause = failure.getCause() == null ? failure : failure.getCause();
            assertThat(cause).isInstanceOf(DbException.class);
          }
          return 0;
        });
      }
      assertThat(instance.coordinator.lost()).isNotDone();
      CatalogView image = instance.coordinator.catalogView();
      checkNames(image);
      checkStored(image);
    }

    private void checkNames(CatalogView image) {
      TreeSet<String> names = new TreeSet<>();
      for (CollectionMeta meta : image.collections()) {
        assertThat(names.add(meta.name())).as("unique names, seed %d", seed).isTrue();
        assertThat(instance.collection(meta.name()).id()).isEqualTo(meta.id());
        assertThat(image.startPositions(meta.id())).hasSize(meta.shards());
        for (FieldSchema field : meta.schema().fields()) {
          assertThat(image.fileResources())
              .extracting(FileResourceMeta::contentPath)
              .as("files of collections stay, seed %d", seed)
              .containsAll(field.files().values());
        }
        LoadMeta load = image.load(meta.id());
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
          assertThat(names).as("alias beside a name, seed %d", seed).doesNotContain("n" + i);
          assertThat(instance.view(found.name()).aliases()).contains("n" + i);
        }
      }
    }

    private void checkStored(CatalogView image) {
      Catalog stored = new Catalog();
      stored
          .load(
              new FencedStore(fixture.memory),
              new RbacDefaults(CoordConfig.DEFAULT, () -> new UserMeta("nobody", "", "")))
          .join();
      assertThat(image.collections()).isEqualTo(stored.collections());
      assertThat(image.loads()).isEqualTo(stored.loads());
      assertThat(image.fileResources()).isEqualTo(stored.fileResources());
      long capacity = 0;
      for (CollectionMeta meta : stored.collections()) {
        assertThat(image.indexes(meta.id())).isEqualTo(stored.indexes(meta.id()));
        assertThat(instance.view(meta.name()).aliases()).isEqualTo(stored.aliasesOf(meta.id()));
        capacity += (long) meta.shards() * meta.partitions().size();
      }
      Catalog live = (Catalog) image;
      assertThat(live.capacity()).isEqualTo(stored.capacity()).isEqualTo(capacity);
      assertThat(live.collectionCountOf(live.requireDatabase(DB)))
          .isEqualTo(stored.collectionCount());
      assertThat(live.collectionCount())
          .isEqualTo(stored.collectionCount())
          .isEqualTo(stored.collections().size());
    }
  }
}
