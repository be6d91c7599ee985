package io.elanus.role.proxy.access;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.secret.Bcrypt;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.Credentials;
import io.elanus.role.proxy.api.Peer;
import io.elanus.role.proxy.api.UserUpdate;
import io.elanus.role.proxy.node.FakeCluster;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.DdlRequest;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests authentication, the user cache and password changes.
///
/// `root` and `boss` are superusers. Each load of the users adds a future to `loads`, which the
/// test completes; `sent` collects the submitted DDL.
class AccessManagerTest {
  private static final CallContext CONTEXT = CallContext.background("test");

  private final TestThreads threads = new TestThreads();
  private final List<CompletableFuture<RbacMeta>> loads = new ArrayList<>();
  private final List<DdlRequest> sent = new ArrayList<>();
  private final AccessManager access =
      new AccessManager(
          new Catalog(),
          threads,
          new SimpleMeterRegistry(),
          ConfigBinder.bind(
              AccessConfig.class,
              Settings.of(
                  Map.of(
                      "common.security.superUsers",
                      "root, boss",
                      "common.security.authorizationEnabled",
                      "true"))),
          (_, request) -> {
            sent.add(request);
            return CompletableFuture.completedFuture(new DdlResponse(HybridTs.ZERO));
          });

  private final class Catalog extends FakeCluster.EmptyCatalog {
    @Override
    public CompletableFuture<RbacMeta> access(CallContext context, FindAccess request) {
      CompletableFuture<RbacMeta> response = new CompletableFuture<>();
      loads.add(response);
      return response;
    }
  }

  private static RbacMeta rbacWithAnn(String password) {
    return rbacWithUsers(Map.of("ann", password));
  }

  private static RbacMeta rbacWithUsers(Map<String, String> passwords) {
    Map<String, UserMeta> users = new TreeMap<>();
    passwords.forEach((name, password) -> {
      String hash = Bcrypt.hash(password, Bcrypt.MIN_COST);
      users.put(name, new UserMeta(name, hash, ""));
    });
    return new RbacMeta(users, Map.of(), new TreeMap<>(), Map.of(), List.of());
  }

  private CompletableFuture<Boolean> authenticate(String user, String password) {
    return access.authenticate(
        CONTEXT, new Credentials(user, password), new Peer("10.0.0.1", /* connection= */ null));
  }

  @Test
  void cachesVerifiedPassword() {
    CompletableFuture<Boolean> first = authenticate("ann", "secret");
    loads.getFirst().complete(rbacWithAnn("secret"));
    assertThat(first).isNotDone();
    assertThat(threads.await(first)).isTrue();

    assertThat(authenticate("ann", "secret")).isCompletedWithValue(true);
    assertThat(threads.await(authenticate("ann", "guess"))).isFalse();
    assertThat(threads.await(authenticate("bob", "secret"))).isFalse();
    assertThat(loads).hasSize(1);
  }

  @Test
  void throttlingOneUserDoesNotAffectOthers() {
    List<CompletableFuture<Boolean>> guesses =
        new ArrayList<>(List.of(authenticate("root", "guess")));
    loads.getFirst().complete(rbacWithUsers(Map.of("root", "unguessable", "ann", "secret")));
    for (int i = 0; i < 300; i++) {
      guesses.add(authenticate("root", "guess " + i));
    }

    assertThat(threads.await(authenticate("ann", "secret"))).isTrue();
    assertThat(threads.await(guesses.getFirst())).isFalse();
    assertThatThrownBy(() -> threads.await(guesses.getLast()))
        .hasMessageContaining("too many failed login attempts");
    threads.advance(Duration.ofSeconds(1));
    assertThat(threads.await(authenticate("root", "unguessable"))).isTrue();
  }

  /// Models all clients of a service reconnecting simultaneously.
  @Test
  void concurrentLoginsShareOneVerification() {
    List<CompletableFuture<Boolean>> logins = new ArrayList<>();
    for (int i = 0; i < 300; i++) {
      logins.add(authenticate("ann", "secret"));
    }
    loads.getFirst().complete(rbacWithAnn("secret"));

    assertThat(logins).allMatch(threads::await);
  }

  @Test
  void appliesPasswordChangeAfterInvalidation() {
    CompletableFuture<Boolean> before = authenticate("ann", "old password");
    loads.getFirst().complete(rbacWithAnn("old password"));
    assertThat(threads.await(before)).isTrue();

    access.invalidate();

    CompletableFuture<Boolean> oldPassword = authenticate("ann", "old password");
    CompletableFuture<Boolean> changed = authenticate("ann", "new password");
    loads.getLast().complete(rbacWithAnn("new password"));
    assertThat(threads.await(oldPassword)).isFalse();
    assertThat(threads.await(changed)).isTrue();
  }

  /// The response to such a load may predate the change.
  @Test
  void discardsLoadStartedBeforeInvalidation() {
    CompletableFuture<Boolean> early = authenticate("ann", "old password");
    access.invalidate();
    CompletableFuture<Boolean> late = authenticate("ann", "old password");
    loads.get(0).complete(rbacWithAnn("old password"));
    loads.get(1).complete(rbacWithAnn("new password"));

    assertThat(threads.await(early)).isTrue();
    assertThat(threads.await(late)).isFalse();
  }

  @Test
  void processWithoutAProxyNoticesAChangedPassword() {
    Authenticator polling =
        new PollingAuthenticator(
            new Catalog(),
            threads,
            new SimpleMeterRegistry(),
            ConfigBinder.defaults(AccessConfig.class));
    for (String stored : List.of("secret", "changed")) {
      CompletableFuture<Boolean> login =
          polling.authenticate(
              CONTEXT, new Credentials("ann", "secret"), new Peer("10.0.0.1", "1"));
      loads.getLast().complete(rbacWithAnn(stored));

      assertThat(threads.await(login)).isEqualTo(stored.equals("secret"));
      threads.advance(Duration.ofSeconds(1));
    }
  }

  @Test
  void doesNotCacheFailedLoad() {
    CompletableFuture<Boolean> failed = authenticate("ann", "secret");
    loads.getFirst().completeExceptionally(DbException.invalid("gone"));
    assertThat(failed).isCompletedExceptionally();

    CompletableFuture<Boolean> again = authenticate("ann", "secret");
    loads.getLast().complete(rbacWithAnn("secret"));
    assertThat(threads.await(again)).isTrue();
  }

  @Test
  void onlyTheHashLeavesTheProxy() {
    threads.await(access.createUser(CONTEXT, new Credentials(" ann ", "secret"), "who"));

    DdlRequest.CreateCredential create = (DdlRequest.CreateCredential) sent.getFirst();
    assertThat(create.username()).isEqualTo("ann");
    assertThat(create.description()).isEqualTo("who");
    assertThat(create.passwordHash()).startsWith("$2a$10$");
    assertThat(Bcrypt.matches("secret", create.passwordHash())).isTrue();
  }

  /// Updates the user `ann`, whose stored password is `secret`, on behalf of `caller`.
  private CompletableFuture<DdlResponse> update(
      String caller, String oldPassword, @Nullable String password, @Nullable String description) {
    UserUpdate update = new UserUpdate(new Credentials("ann", oldPassword), password, description);
    CompletableFuture<DdlResponse> response =
        access.updateUser(
            CONTEXT.withCaller(new Caller(caller, Operation.of("UpdateCredential"), "default")),
            update);
    loads.forEach(load -> load.complete(rbacWithAnn("secret")));
    return response;
  }

  @Test
  void throttlesGuessesOfTheOldPassword() {
    // Uses up the burst of ten attempts that the throttle allows per source.
    for (int i = 0; i < 10; i++) {
      assertThat(update("ann", "guess" + i, "secret2", /* description= */ null)).isNotDone();
    }

    assertThatThrownBy(
            () -> threads.await(update("ann", "secret", "secret2", /* description= */ null)))
        .hasMessageContaining("too many failed login attempts");
    assertThat(sent).isEmpty();
  }

  @Test
  void passwordChangeRequiresOldPasswordOrSuperuser() {
    assertThatThrownBy(
            () -> threads.await(update("ann", "guess", "secret2", /* description= */ null)))
        .hasMessage("old password not correct for ann: not authenticated");
    assertThat(sent).isEmpty();

    threads.await(update("ann", "secret", "secret2", /* description= */ null));
    threads.await(update("boss", "", "secret3", /* description= */ null));
    threads.await(update("", "", /* password= */ null, "text"));

    assertThat(sent).hasSize(3);
    assertThat(sent.getLast())
        .isEqualTo(new DdlRequest.UpdateCredential("ann", /* passwordHash= */ null, "text"));
  }

  @Test
  void onlyAnAdministratorGivesAPasswordToAUserWithoutOne() {
    CompletableFuture<Boolean> empty = authenticate("ann", "");
    Map<String, UserMeta> users =
        Map.of(
            "ann", new UserMeta("ann", /* passwordHash= */ "", ""),
            "bob", new UserMeta("bob", "!none", ""),
            "dee", new UserMeta("dee", "!none", "", List.of("admin")));
    loads.getFirst().complete(new RbacMeta(users, Map.of(), new TreeMap<>(), Map.of(), List.of()));

    assertThat(threads.await(empty)).isFalse();
    assertThat(threads.await(authenticate("bob", "!none"))).isFalse();
    for (String caller : List.of("ann", "bob")) {
      assertThatThrownBy(
              () -> threads.await(update(caller, "", "secret2", /* description= */ null)))
          .hasMessageContaining("old password not correct");
    }
    assertThat(sent).isEmpty();

    threads.await(update("dee", "", "secret2", /* description= */ null));

    assertThat(sent).hasSize(1);
  }

  @Test
  void validatesNamesAndPasswords() {
    assertRejected("", "secret", "username must be not empty");
    assertRejected("a".repeat(33), "secret", "with length 33, the length of username");
    assertRejected("_ann", "secret", "the first character must be a letter, but got _");
    assertRejected("an n", "secret", "username must contain only");
    assertRejected(
        "ann",
        "short",
        "invalid password length: invalid parameter[5 out of range 6 <= value <= 72]");
    assertThatThrownBy(() -> update("", "secret", /* password= */ null, /* description= */ null))
        .hasMessageContaining("out of range 6 <= value <= 72");
    assertThatThrownBy(() -> update("", "secret", /* password= */ null, "x".repeat(1025)))
        .hasMessageContaining("invalid user description with length 1025");
    assertThat(sent).isEmpty();
  }

  private void assertRejected(String name, String password, String text) {
    assertThatThrownBy(() -> access.createUser(CONTEXT, new Credentials(name, password), ""))
        .isInstanceOf(DbException.class)
        .hasMessageContaining(text);
  }
}
