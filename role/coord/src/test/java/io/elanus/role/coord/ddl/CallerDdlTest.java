package io.elanus.role.coord.ddl;

import static io.elanus.role.coord.fixture.CoordinatorFixture.DB;
import static io.elanus.role.coord.fixture.CoordinatorFixture.alias;
import static io.elanus.role.coord.fixture.CoordinatorFixture.drop;
import static io.elanus.role.coord.fixture.CoordinatorFixture.newCollection;
import static io.elanus.role.coord.fixture.CoordinatorFixture.partition;
import static io.elanus.role.coord.fixture.CoordinatorFixture.rename;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.time.Deadline;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.role.coord.fixture.CoordinatorFixture.Instance;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.DdlRequest;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests DDL of authenticated users: the name bindings from authorization, and per-user idempotency
/// keys.
///
/// A *binding* records the id that a name had when the proxy authorized the request.
///
/// Each call of [CoordinatorFixture#start] starts a new coordinator on the same stores, as after a
/// crash. The fixture's collections have the primary key `id`, the vector field `vec` and, by
/// default, one shard.
final class CallerDdlTest {
  private final CoordinatorFixture fixture = new CoordinatorFixture();
  private Instance instance = fixture.start();

  private static CallContext context(String user, String key) {
    return new CallContext(Deadline.NONE, "test", key)
        .withCaller(new Caller(user, Operation.UNKNOWN, DB));
  }

  private DdlResponse ddl(CallContext context, DdlRequest request) {
    return instance.threads.await(
        instance.coordinator.catalog().ddl(context, request), Duration.ofSeconds(10));
  }

  /// Returns a context in which `name` is bound to its current id, as after authorization.
  private CallContext authorizedFor(String name) {
    CollectionMeta meta = instance.find(DB, name);
    CallContext context = context("ann", "");
    context
        .caller()
        .bind(new Caller.Name(DB, name), meta == null ? Caller.ABSENT : meta.id().value());
    return context;
  }

  /// Asserts that `request` fails when the `ahead` requests invalidate its bindings while it waits
  /// for locks.
  private void assertRejected(CallContext context, DdlRequest request, DdlRequest... ahead) {
    var earlier = Arrays.stream(ahead).map(instance::send).toList();
    CompletableFuture<DdlResponse> response = instance.coordinator.catalog().ddl(context, request);
    assertThat(response).isNotDone();
    assertThatThrownBy(() -> instance.threads.await(response, Duration.ofSeconds(10)))
        .extracting("code", "reason")
        .containsExactly(ErrorCode.COLLECTION_SCHEMA_MISMATCH, ErrorReason.NAME_REASSIGNED);
    assertThat(earlier).allSatisfy(current -> assertThat(current).isCompleted());
  }

  @Test
  void rejectsAnAliasThatMovedWhileWaitingForLocks() {
    instance.ddl(newCollection("mine"));
    instance.ddl(newCollection("hidden"));
    instance.ddl(alias("mine", "a"));
    ddl(authorizedFor("a"), partition("a", "allowed"));
    assertRejected(
        authorizedFor("a"), partition("a", "p"), new DdlRequest.AlterAlias(DB, "hidden", "a"));
    assertThat(instance.collection("hidden").partition("p")).isNull();
  }

  @Test
  void rejectsANameThatAnotherCollectionTookOver() {
    instance.ddl(newCollection("a"));
    instance.ddl(newCollection("b"));
    assertRejected(authorizedFor("a"), drop("a"), drop("a"), newCollection("a"));
    assertRejected(authorizedFor("a"), drop("a"), rename("a", "c"), rename("b", "a"));
    assertRejected(authorizedFor("x"), new DdlRequest.DropAlias(DB, "x"), alias("a", "x"));
    assertThat(instance.view("a").aliases()).containsExactly("x");
  }

  @Test
  void rejectsARecreatedDatabase() {
    DdlRequest create = new DdlRequest.CreateDatabase("d", Map.of());
    instance.ddl(create);
    CallContext context = context("ann", "");
    instance
        .coordinator
        .catalog()
        .databases(context, new CatalogService.ListDatabases())
        .join()
        .databases()
        .forEach(database ->
            context.caller().bind(new Caller.Name(database.name(), null), database.id().value()));
    assertRejected(
        context,
        new DdlRequest.AlterDatabase("d", Map.of("a", "b"), List.of()),
        new DdlRequest.DropDatabase("d"),
        create);
  }

  @Test
  void usersDoNotShareKeysEvenAfterARestart() {
    // The key contains both separators of the stored form, <type>@<user>/<key>.
    DdlResponse ann = ddl(context("ann", "k@/"), newCollection("a"));
    DdlResponse bob = ddl(context("bob", "k@/"), newCollection("b"));
    instance = fixture.start();
    assertThat(ddl(context("ann", "k@/"), newCollection("a"))).isEqualTo(ann);
    assertThat(ddl(context("bob", "k@/"), newCollection("b"))).isEqualTo(bob).isNotEqualTo(ann);
  }

  @Test
  void keysStoredWithoutAUserStillProtectRetries() {
    instance.ddl(newCollection("a"));
    DdlResponse first = ddl(context("", "k"), drop("a"));
    instance.ddl(newCollection("a"));
    instance = fixture.start();
    assertThat(ddl(context("root", "k"), drop("a"))).isEqualTo(first);
    assertThat(instance.find(DB, "a")).isNotNull();
  }
}
