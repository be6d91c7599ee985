package io.elanus.role.proxy.quota;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.node.FakeCluster;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.Operation;
import io.elanus.wire.access.PrincipalClaim;
import io.elanus.wire.access.RateClass;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.RowSecurity;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.CollectionView;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataCoordService.StoredSize;
import io.elanus.wire.service.DataCoordService.StoredSizes;
import io.elanus.wire.service.QuotaService;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests rate limits, force-deny switches, and memory and disk protection.
class QuotaManagerTest {
  private static final String PRINCIPAL_RATE = "elanus.principal.searchRate.max.vps";
  private static final int MB = 1 << 20;

  private final TestThreads threads = new TestThreads();
  private final SimpleMeterRegistry metrics = new SimpleMeterRegistry();
  private final Map<String, String> settings =
      new HashMap<>(Map.of("quotaAndLimits.enabled", "true"));
  private Map<String, String> databaseProperties = Map.of();
  private CollectionMeta collection = FakeCluster.collection(/* shards= */ 1);
  private @Nullable DbException lookupFailure;
  private final Caller caller = new Caller("app", Operation.SEARCH, "default");
  private Map<String, Map<String, String>> tags = Map.of();
  private long storedBytes;
  private double memoryUsage;

  /// Creates a manager from the current fields and lets it refresh its usage, which it does every
  /// three seconds.
  private QuotaManager quotas() {
    FakeCluster.EmptyCatalog catalog =
        new FakeCluster.EmptyCatalog() {
          @Override
          public CompletableFuture<DatabaseList> databases(
              CallContext context, ListDatabases request) {
            return CompletableFuture.completedFuture(
                new DatabaseList(
                    List.of(
                        new DatabaseMeta(
                            new DatabaseId(1), "default", databaseProperties, HybridTs.ZERO))));
          }
        };
    DataCoordService data =
        (DataCoordService)
            Proxy.newProxyInstance(
                DataCoordService.class.getClassLoader(),
                new Class<?>[] {DataCoordService.class},
                (_, _, _) ->
                    CompletableFuture.completedFuture(
                        new StoredSizes(
                            List.of(
                                new StoredSize(
                                    "default",
                                    collection.id(),
                                    new PartitionId(1),
                                    storedBytes,
                                    /* rows= */ 0)))));
    QuotaManager quotas =
        new QuotaManager(
            ConfigBinder.bind(QuotaConfig.class, Settings.of(settings)),
            new QuotaManager.Sources(
                catalog,
                data,
                () -> memoryUsage,
                QuotaPeers.NONE,
                (_, _, principal) ->
                    CompletableFuture.completedFuture(tags.getOrDefault(principal, Map.of()))),
            threads,
            metrics);
    threads.advance(Duration.ofSeconds(3));
    return quotas;
  }

  private void withProperties(Map<String, String> properties) {
    collection =
        collection.withOptions(new CollectionMeta.Options(ConsistencyLevel.BOUNDED, properties));
  }

  private String submit(QuotaManager quotas, RateClass type, double cost) {
    return quotas
        .runIfAdmitted(
            CallContext.background("test").withCaller(caller),
            new QuotaRequest(
                type, "default", type == RateClass.DDL_INDEX ? "" : "c", List.of(), cost),
            () ->
                lookupFailure != null
                    ? CompletableFuture.failedFuture(lookupFailure)
                    : CompletableFuture.completedFuture(
                        new CollectionView(
                            collection,
                            List.of(),
                            PropertyKeys.databaseQuotas(databaseProperties),
                            /* writeDenial= */ null,
                            /* fence= */ null,
                            /* awaitsRestore= */ false,
                            /* castPaths= */ List.of())),
            () -> CompletableFuture.completedFuture("done"))
        .join();
  }

  private DbException assertRejected(QuotaManager quotas, RateClass type, double cost) {
    try {
      submit(quotas, type, cost);
    } catch (CompletionException e) {
      if (e.getCause() instanceof DbException error) {
        return error;
      }
      throw e;
    }
    throw new AssertionError(type + " was not rejected");
  }

  @Test
  void admitsEverythingWhenDisabled() {
    settings.put("quotaAndLimits.enabled", "false");
    settings.put("quotaAndLimits.limitWriting.forceDeny", "true");

    assertThat(submit(quotas(), RateClass.DML_INSERT, 1e9)).isEqualTo("done");
  }

  @Test
  void enforcesPropertiesButNoSettingsWhenDisabled() {
    settings.put("quotaAndLimits.enabled", "false");
    settings.put("quotaAndLimits.limitWriting.forceDeny", "true");
    memoryUsage = 1;
    storedBytes = 2 * MB;
    QuotaManager quotas = quotas();

    withProperties(Map.of("collection.diskProtection.diskQuota.mb", "1"));
    assertThat(assertRejected(quotas, RateClass.DML_INSERT, 1)).hasMessageContaining("disk quota");
    withProperties(Map.of("collection.insertRate.max.mb", "1"));
    submit(quotas, RateClass.DML_INSERT, 2 * MB);
    assertThat(assertRejected(quotas, RateClass.DML_INSERT, 1).code())
        .isEqualTo(ErrorCode.RATE_LIMIT);
    databaseProperties =
        Map.of("database.force.deny.reading", "true", "database.force.deny.index", "true");
    assertRejected(quotas, RateClass.DQL_QUERY, 1);
    assertRejected(quotas, RateClass.DDL_INDEX, 1);
    submit(quotas, RateClass.DML_DELETE, 1);
  }

  @Test
  void rejectsRequestWhosePropertiesCannotBeRead() {
    QuotaManager quotas = quotas();

    lookupFailure = DbException.of(ErrorCode.SERVICE_NOT_READY);
    assertThat(assertRejected(quotas, RateClass.DML_INSERT, 1).code())
        .isEqualTo(ErrorCode.SERVICE_NOT_READY);
    lookupFailure = DbException.of(ErrorCode.COLLECTION_NOT_FOUND);
    assertThat(submit(quotas, RateClass.DML_INSERT, 1)).isEqualTo("done");
  }

  @Test
  void limitsSearchRate() {
    settings.put("quotaAndLimits.dql.enabled", "true");
    settings.put("quotaAndLimits.dql.searchRate.collection.max", "10");
    QuotaManager quotas = quotas();
    submit(quotas, RateClass.DQL_SEARCH, 10);

    assertThat(assertRejected(quotas, RateClass.DQL_SEARCH, 1))
        .hasMessage(
            "request is rejected by grpc RateLimiter middleware, please retry later: rate limit"
                + " exceeded[rate=10.0]")
        .extracting("code", "retriable")
        .containsExactly(ErrorCode.RATE_LIMIT, true);
    submit(quotas, RateClass.DQL_QUERY, 1);

    threads.advance(Duration.ofSeconds(1));
    // Leaves a debt of 20 tokens, so the bucket is still empty two seconds later.
    submit(quotas, RateClass.DQL_SEARCH, 30);
    threads.advance(Duration.ofSeconds(2));
    assertRejected(quotas, RateClass.DQL_SEARCH, 1);
    threads.advance(Duration.ofSeconds(1));
    submit(quotas, RateClass.DQL_SEARCH, 1);
    assertThat(
            metrics
                .counter(
                    "milvus_proxy_rate_limit_req_count", "msg_type", "DQLSearch", "status", "fail")
                .count())
        .isEqualTo(2);
  }

  /// A rejection at the collection level must not consume cluster-level tokens.
  @Test
  void refundsRejectedRequests() {
    settings.put("quotaAndLimits.dql.enabled", "true");
    settings.put("quotaAndLimits.dql.searchRate.max", "10");
    withProperties(Map.of("collection.searchRate.max.vps", "1"));
    QuotaManager quotas = quotas();
    submit(quotas, RateClass.DQL_SEARCH, 1);
    for (int i = 0; i < 20; i++) {
      assertRejected(quotas, RateClass.DQL_SEARCH, 1);
    }

    withProperties(Map.of());

    submit(quotas, RateClass.DQL_SEARCH, 9);
  }

  /// Returns how many of ten searches of a principal are admitted.
  private long admitted(QuotaManager quotas, String principal) {
    caller.setClaim(new PrincipalClaim(principal, /* skipsPolicies= */ false));
    return IntStream.range(0, 10)
        .filter(_ -> catchThrowable(() -> submit(quotas, RateClass.DQL_SEARCH, 1)) == null)
        .count();
  }

  @Test
  void eachPrincipalHasItsOwnRateWhichATagOverrides() {
    withProperties(Map.of(PRINCIPAL_RATE, "2", "collection.searchRate.max.vps", "29"));
    tags =
        Map.of(
            "more",
            Map.of(PRINCIPAL_RATE, "5"),
            "all",
            Map.of(PRINCIPAL_RATE, "-1"),
            "none",
            Map.of(PRINCIPAL_RATE, "0"));
    QuotaManager quotas = quotas();

    assertThat(
            Stream.of("ann", "bob", "more", "none", "all", "", "late")
                .map(name -> admitted(quotas, name)))
        .containsExactly(2L, 2L, 5L, 0L, 10L, 10L, 0L);
  }

  @Test
  void aUserWhoIsThePrincipalCannotSpendTheRateOfAnother() {
    withProperties(Map.of(PRINCIPAL_RATE, "2", RowSecurity.PRINCIPAL_IS_USER, "true"));
    QuotaManager quotas = quotas();

    assertThat(Stream.of("bob", "", "app").map(name -> admitted(quotas, name)))
        .containsExactly(2L, 0L, 0L);
  }

  @Test
  void inventedPrincipalsEvictOnlyTheLeastRecentlyUsedBucket() {
    withProperties(Map.of(PRINCIPAL_RATE, "1"));
    QuotaManager quotas = quotas();
    admitted(quotas, "busy");
    admitted(quotas, "idle");
    admitted(quotas, "busy");

    for (int i = 1; i < QuotaService.MAX_BUCKETS; i++) {
      caller.setClaim(new PrincipalClaim("p" + i, /* skipsPolicies= */ false));
      submit(quotas, RateClass.DQL_SEARCH, 1);
    }

    assertThat(admitted(quotas, "busy")).isZero();
    assertThat(admitted(quotas, "idle")).isOne();
  }

  @Test
  void collectionPropertyOverridesInsertRate() {
    withProperties(Map.of("collection.insertRate.max.mb", "2"));
    QuotaManager quotas = quotas();
    submit(quotas, RateClass.DML_INSERT, 2 * MB);

    assertThat(assertRejected(quotas, RateClass.DML_INSERT, 1).code())
        .isEqualTo(ErrorCode.RATE_LIMIT);
    submit(quotas, RateClass.DML_DELETE, 1);
  }

  @Test
  void limitsFlushToOncePerTenSeconds() {
    QuotaManager quotas = quotas();
    submit(quotas, RateClass.DDL_FLUSH, 1);
    threads.advance(Duration.ofSeconds(9));
    assertRejected(quotas, RateClass.DDL_FLUSH, 1);
    threads.advance(Duration.ofSeconds(1));
    submit(quotas, RateClass.DDL_FLUSH, 1);
  }

  @Test
  void appliesForceDenySettingsAndProperties() {
    settings.put("quotaAndLimits.limitReading.forceDeny", "true");
    databaseProperties = Map.of("database.force.deny.writing", "true");
    QuotaManager quotas = quotas();

    assertThat(assertRejected(quotas, RateClass.DQL_QUERY, 1))
        .hasMessage("quota exceeded[reason=access has been disabled by the administrator]")
        .extracting("code")
        .isEqualTo(ErrorCode.QUOTA_EXCEEDED);
    assertThat(assertRejected(quotas, RateClass.DML_DELETE, 1))
        .hasMessageContaining("access has been disabled by the administrator");
    submit(quotas, RateClass.DDL_INDEX, 1);

    databaseProperties = Map.of("database.force.deny.ddl", "true");
    submit(quotas, RateClass.DML_DELETE, 1);
    assertRejected(quotas, RateClass.DDL_INDEX, 1);
  }

  @Test
  void diskQuotaDeniesInsertsButNotDeletes() {
    withProperties(Map.of("collection.diskProtection.diskQuota.mb", "1"));
    storedBytes = MB - 1;
    QuotaManager quotas = quotas();
    submit(quotas, RateClass.DML_INSERT, 1);

    storedBytes++;
    threads.advance(Duration.ofSeconds(3));

    assertThat(assertRejected(quotas, RateClass.DML_INSERT, 1))
        .hasMessageContaining("disk quota exceeded, please allocate more resources");
    submit(quotas, RateClass.DML_DELETE, 1);
    submit(quotas, RateClass.DQL_QUERY, 1);
  }

  /// A usage of 0.9 is halfway between the default watermarks, which halves the rate to 1 MB/s.
  @Test
  void throttlesThenDeniesWritesUnderMemoryPressure() {
    withProperties(Map.of("collection.insertRate.max.mb", "2"));
    memoryUsage = 0.9;
    QuotaManager quotas = quotas();
    // Leaves a debt of 0.5 MB, which takes 500 ms to repay.
    submit(quotas, RateClass.DML_INSERT, 1.5 * MB);
    threads.advance(Duration.ofMillis(400));
    assertRejected(quotas, RateClass.DML_INSERT, 1);
    threads.advance(Duration.ofMillis(200));
    submit(quotas, RateClass.DML_INSERT, 1);

    memoryUsage = 0.95;
    threads.advance(Duration.ofSeconds(3));

    assertThat(assertRejected(quotas, RateClass.DML_INSERT, 1))
        .hasMessageContaining("memory quota exceeded, please allocate more resources");
    submit(quotas, RateClass.DQL_SEARCH, 1);
  }

  @Test
  void rejectsInvalidRateAtStartup() {
    settings.put("quotaAndLimits.dml.insertRate.max", "-2");

    assertThatThrownBy(this::quotas).hasMessageContaining("quotaAndLimits.dml.insertRate.max");
  }
}
