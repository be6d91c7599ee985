package io.elanus.role.coord.ddl;

import static io.elanus.role.coord.fixture.CoordinatorFixture.CONTEXT;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.secret.Bcrypt;
import io.elanus.base.time.Deadline;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.role.coord.fixture.CoordinatorFixture.Instance;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.CatalogService.FindAccess;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.DdlRequest.CreateCredential;
import io.elanus.wire.service.DdlRequest.DeleteCredential;
import io.elanus.wire.service.DdlRequest.UpdateCredential;
import io.elanus.wire.service.ProxyCacheService.InvalidateCache;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests creating, updating and deleting users.
///
/// Each call of [CoordinatorFixture#start] starts a new coordinator on the same stores, as after a
/// crash.
class UserDdlTest {
  private final CoordinatorFixture fixture = new CoordinatorFixture();

  private static Map<String, UserMeta> users(Instance instance) {
    return instance
        .threads
        .await(instance.coordinator.catalog().access(CONTEXT, new FindAccess()))
        .users();
  }

  @Test
  void createsRootWithConfiguredPasswordOnFirstStart() {
    UserMeta root = requireNonNull(users(fixture.start()).get(UserMeta.ROOT));

    assertThat(Bcrypt.matches("Milvus", root.passwordHash())).isTrue();
    assertThat(users(fixture.start())).containsEntry(UserMeta.ROOT, root);
  }

  @Test
  void persistsUsersAcrossRestart() {
    Instance instance = fixture.start();
    instance.ddl(new CreateCredential("ann", "hash 1", "first"));
    instance.ddl(new CreateCredential("bob", "hash 2", ""));
    instance.ddl(new UpdateCredential("ann", "hash 3", /* description= */ null));
    instance.ddl(new UpdateCredential("bob", /* passwordHash= */ null, "second"));
    instance.ddl(new CreateCredential("cid", "hash 4", ""));
    instance.ddl(new DeleteCredential("cid"));

    for (Instance current : new Instance[] {instance, fixture.start()}) {
      assertThat(users(current)).containsOnlyKeys("ann", "bob", UserMeta.ROOT);
      assertThat(users(current)).containsEntry("ann", new UserMeta("ann", "hash 3", "first"));
      assertThat(users(current)).containsEntry("bob", new UserMeta("bob", "hash 2", "second"));
    }
  }

  @Test
  void respondsOnlyAfterProxyCachesAreInvalidated() {
    Instance instance = fixture.start();
    instance.proxies.invalidated.clear();
    instance.proxies.unresponsive = true;

    CompletableFuture<DdlResponse> response =
        instance.send(new UpdateCredential("root", "hash", /* description= */ null));
    instance.threads.pump();

    assertThat(instance.proxies.invalidated).containsExactly(InvalidateCache.ACCESS);
    assertThat(response).isNotDone();
    instance.proxies.unresponsive = false;
    instance.threads.advance(Duration.ofSeconds(4));
    assertThat(response).isCompleted();
  }

  @Test
  void rejectsInvalidUserRequests() {
    CoordConfig defaults = CoordConfig.DEFAULT;
    fixture.config =
        new CoordConfig(
            defaults.channels(),
            defaults.limits(),
            defaults.broadcasts(),
            new CoordConfig.Users(
                /* maxUsers= */ 2, "Milvus", /* requiresLogin= */ false, /* privatePassword= */ ""),
            defaults.roles(),
            defaults.groups(),
            defaults.drops(),
            defaults.writes(),
            defaults.indexes(),
            defaults.time());
    Instance instance = fixture.start();
    instance.ddl(new CreateCredential("ann", "hash", ""));

    assertThat(instance.expectFailure(new CreateCredential("ann", "hash", "")))
        .hasMessage("user already exists: ann: invalid parameter");
    assertThat(instance.expectFailure(new CreateCredential("bob", "hash", "")))
        .hasMessageContaining("the number of users has reached the limit")
        .extracting("code")
        .isEqualTo(ErrorCode.QUOTA_EXCEEDED);
    assertThat(instance.expectFailure(new UpdateCredential("bob", "hash", /* description= */ "")))
        .hasMessageContaining("user not found");
    assertThat(instance.expectFailure(new DeleteCredential("root")))
        .hasMessageContaining("root user cannot be deleted")
        .extracting("code")
        .isEqualTo(ErrorCode.PRIVILEGE_NOT_PERMITTED);
    int sent = fixture.wal.log().size();
    instance.ddl(new DeleteCredential("bob"));
    assertThat(fixture.wal.log()).hasSize(sent);
  }

  /// The proxy hashes the password with a new salt on each attempt.
  @Test
  void idempotentRetryIgnoresPasswordHash() {
    Instance instance = fixture.start();
    CallContext keyed = new CallContext(Deadline.NONE, "test", "k");

    DdlResponse first = send(instance, keyed, new CreateCredential("ann", "hash 1", ""));

    assertThat(send(instance, keyed, new CreateCredential("ann", "hash 2", ""))).isEqualTo(first);
    assertThat(users(instance)).containsEntry("ann", new UserMeta("ann", "hash 1", ""));
  }

  private static DdlResponse send(Instance instance, CallContext context, DdlRequest request) {
    return instance.threads.await(
        instance.coordinator.catalog().ddl(context, request), Duration.ofSeconds(10));
  }
}
