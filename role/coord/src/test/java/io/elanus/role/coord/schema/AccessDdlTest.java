package io.elanus.role.coord.schema;

import static io.elanus.role.coord.CoordinatorWorld.CONTEXT;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.secret.Bcrypt;
import io.elanus.base.time.Deadline;
import io.elanus.role.coord.CoordinatorWorld;
import io.elanus.role.coord.CoordinatorWorld.Life;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlReply;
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

class AccessDdlTest {
  private final CoordinatorWorld world = new CoordinatorWorld();

  private static Map<String, UserMeta> users(Life life) {
    return life.threads.await(life.coordinator.catalog().access(CONTEXT, new FindAccess())).users();
  }

  @Test
  void theFirstStartMakesRootWithThePasswordOfTheSettings() {
    UserMeta root = requireNonNull(users(world.start()).get(UserMeta.ROOT));

    assertThat(Bcrypt.matches("Milvus", root.passwordHash())).isTrue();
    assertThat(users(world.start())).containsEntry(UserMeta.ROOT, root);
  }

  @Test
  void usersOutliveTheCoordinator() {
    Life life = world.start();
    life.ddl(new CreateCredential("ann", "hash 1", "first"));
    life.ddl(new CreateCredential("bob", "hash 2", ""));
    life.ddl(new UpdateCredential("ann", "hash 3", null));
    life.ddl(new UpdateCredential("bob", null, "second"));
    life.ddl(new CreateCredential("cid", "hash 4", ""));
    life.ddl(new DeleteCredential("cid"));

    for (Life each : new Life[] {life, world.start()}) {
      assertThat(users(each)).containsOnlyKeys("ann", "bob", UserMeta.ROOT);
      assertThat(users(each)).containsEntry("ann", new UserMeta("ann", "hash 3", "first"));
      assertThat(users(each)).containsEntry("bob", new UserMeta("bob", "hash 2", "second"));
    }
  }

  @Test
  void aChangeIsAnsweredWhenNoProxyKnowsWhatWasBefore() {
    Life life = world.start();
    life.proxies.invalidated.clear();
    life.proxies.silent = true;

    CompletableFuture<DdlReply> reply = life.send(new UpdateCredential("root", "hash", null));
    life.threads.pump();

    assertThat(life.proxies.invalidated).containsExactly(InvalidateCache.ACCESS);
    assertThat(reply).isNotDone();
    life.proxies.silent = false;
    life.threads.advance(Duration.ofSeconds(4));
    assertThat(reply).isCompleted();
  }

  @Test
  void whatCantBeIsRefused() {
    CoordConfig standard = CoordConfig.DEFAULT;
    world.config =
        new CoordConfig(
            standard.channels(),
            standard.limits(),
            standard.broadcasts(),
            new CoordConfig.Users(2, "Milvus"),
            standard.roles(),
            standard.groups());
    Life life = world.start();
    life.ddl(new CreateCredential("ann", "hash", ""));

    assertThat(life.refused(new CreateCredential("ann", "hash", "")))
        .hasMessage("user already exists: ann: invalid parameter");
    assertThat(life.refused(new CreateCredential("bob", "hash", "")))
        .hasMessageContaining("the number of users has reached the limit")
        .extracting("code")
        .isEqualTo(ErrorCode.QUOTA_EXCEEDED);
    assertThat(life.refused(new UpdateCredential("bob", "hash", "")))
        .hasMessageContaining("user not found");
    assertThat(life.refused(new DeleteCredential("root")))
        .hasMessageContaining("root user cannot be deleted")
        .extracting("code")
        .isEqualTo(ErrorCode.PRIVILEGE_NOT_PERMITTED);
    int sent = world.wal.log().size();
    life.ddl(new DeleteCredential("bob"));
    assertThat(world.wal.log()).hasSize(sent);
  }

  /// Its hash has another salt each time.
  @Test
  void aRetryUnderAKeyIsTheSameRequestWhateverItsHash() {
    Life life = world.start();
    CallContext keyed = new CallContext(Deadline.NONE, "test", "k");

    DdlReply first = send(life, keyed, new CreateCredential("ann", "hash 1", ""));

    assertThat(send(life, keyed, new CreateCredential("ann", "hash 2", ""))).isEqualTo(first);
    assertThat(users(life)).containsEntry("ann", new UserMeta("ann", "hash 1", ""));
  }

  private static DdlReply send(Life life, CallContext context, DdlRequest request) {
    return life.threads.await(
        life.coordinator.catalog().ddl(context, request), Duration.ofSeconds(10));
  }
}
