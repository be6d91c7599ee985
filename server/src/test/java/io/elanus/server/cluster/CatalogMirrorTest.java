package io.elanus.server.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.server.node.LocalServiceRegistry;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.CollectionView;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.ProxyCacheService.InvalidateCache;
import io.elanus.wire.service.QueryCoordService.FindLoad;
import io.elanus.wire.service.QueryCoordService.LoadState;
import io.elanus.wire.service.QueryCoordService.LoadStatus;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests the mirror against a coordinator whose collections are all in the same state.
class CatalogMirrorTest {
  private static final CollectionId FIRST = new CollectionId(1);

  private final TestThreads threads = new TestThreads();
  private final CatalogMirror mirror =
      new CatalogMirror(
          service -> SessionGuard.intercept(service, this, (arguments, _) -> serve(arguments[1])),
          new ShardLocator(UnaryOperator.identity(), new LocalServiceRegistry<>(), threads.clock()),
          threads,
          threads.loop("mirror", 1024));

  private List<CollectionId> ids = List.of(FIRST);
  private LoadState state = LoadState.NOT_LOADED;
  private @Nullable String denial;
  private @Nullable String fence;
  private int fetches;

  private CompletableFuture<?> serve(Object request) {
    Object response =
        switch (request) {
          case CatalogService.FindAccess _ -> RbacMeta.NONE;
          case CatalogService.ListDatabases _ -> new CatalogService.DatabaseList(List.of());
          case CatalogService.ListCollectionIds _ -> new CatalogService.CollectionIds(ids);
          case DataCoordService.ListIndexes _ -> new DataCoordService.IndexList(List.of());
          case FindLoad _ -> new LoadStatus(state, /* progress= */ 0, List.of());
          case FindCollection find -> view(Objects.requireNonNull(find.id()));
          default -> null;
        };
    return response == null
        ? CompletableFuture.failedFuture(DbException.of(ErrorCode.COLLECTION_NOT_LOADED))
        : CompletableFuture.completedFuture(response);
  }

  private CollectionView view(CollectionId id) {
    fetches++;
    var key = FieldSchema.of(100, "pk", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY);
    var meta =
        new CollectionMeta(
            new CollectionMeta.Owner(new DatabaseId(1), "default", id),
            new CollectionSchema("c" + id, "", /* dynamicFieldEnabled= */ false, 1, List.of(key)),
            List.of(),
            List.of(),
            new CollectionMeta.Options(ConsistencyLevel.BOUNDED, Map.of()),
            HybridTs.ZERO,
            HybridTs.ZERO);
    return new CollectionView(
        meta,
        List.of(),
        Map.of(),
        denial,
        fence,
        /* awaitsRestore= */ false,
        /* castPaths= */ List.of());
  }

  private void fill(Duration duration) {
    mirror.invalidate(InvalidateCache.EVERYTHING);
    threads.advance(duration);
  }

  private Object answer(Object request) {
    return Objects.requireNonNull(mirror.answer(request)).join();
  }

  /// A proxy rejects a write for good if a second lookup confirms the denial.
  @Test
  void learnsThatWritesAreAcceptedAgainWithoutAnInvalidation() {
    denial = "too many segments";
    fence = "fenced";
    fill(Duration.ofSeconds(1));

    denial = null;
    threads.advance(Duration.ofSeconds(1));
    assertThat(answer(FindCollection.byId(FIRST))).isEqualTo(view(FIRST));

    fence = null;
    threads.advance(Duration.ofSeconds(1));
    assertThat(answer(FindCollection.byId(FIRST))).isEqualTo(view(FIRST));
  }

  @Test
  void pollsALoadLessOftenTheLongerItTakes() {
    state = LoadState.LOADING;
    fill(Duration.ofMinutes(10));
    assertThat(fetches).isLessThan(50);

    state = LoadState.NOT_LOADED;
    threads.advance(Duration.ofMinutes(2));
    assertThat(((LoadStatus) answer(new FindLoad(FIRST, List.of()))).state()).isEqualTo(state);
    fetches = 0;
    threads.advance(Duration.ofMinutes(10));
    assertThat(fetches).isZero();
  }

  @Test
  void loadingCollectionsDoNotDelayTheOthers() {
    ids = LongStream.rangeClosed(1, 100).mapToObj(CollectionId::new).toList();
    state = LoadState.LOADING;
    fill(Duration.ofSeconds(2));

    assertThat(ids).allMatch(id -> mirror.answer(FindCollection.byId(id)) != null);
  }
}
