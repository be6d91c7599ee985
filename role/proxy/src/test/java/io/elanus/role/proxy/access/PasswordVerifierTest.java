package io.elanus.role.proxy.access;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.secret.Bcrypt;
import io.elanus.role.proxy.api.Credentials;
import io.elanus.role.proxy.api.Peer;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests login throttling. [LoginThrottle] admits a burst of 10 failures per source, 30 per user
/// and 60 per network. Bcrypt runs only when the test pumps its threads, so an admitted guess is a
/// pending future.
///
/// `ann` is the only known user, and has logged in from `CLIENT` before each test. `NEIGHBOR` is
/// another connection from the same address.
class PasswordVerifierTest {
  private static final UserMeta ANN =
      new UserMeta("ann", Bcrypt.hash("secret", Bcrypt.MIN_COST), "");
  private static final Peer CLIENT = new Peer("10.0.0.1", "1");
  private static final Peer NEIGHBOR = new Peer("10.0.0.1", "2");

  private final TestThreads threads = new TestThreads();
  private final MeterRegistry metrics = new SimpleMeterRegistry();
  private final PasswordVerifier passwords = new PasswordVerifier(threads, metrics);

  @BeforeEach
  void authenticateClient() {
    assertThat(threads.await(verify("ann", "secret", CLIENT))).isTrue();
  }

  private CompletableFuture<Boolean> verify(String user, String password, Peer peer) {
    return passwords.verify(new Credentials(user, password), user.equals("ann") ? ANN : null, peer);
  }

  private static CallContext as(String user) {
    return CallContext.background("test").withCaller(new Caller(user, Operation.UNKNOWN, ""));
  }

  /// Makes 200 attempts and returns how many of them were not throttled.
  private static long admitted(IntFunction<CompletableFuture<Boolean>> attempt) {
    return IntStream.range(0, 200)
        .mapToObj(attempt)
        .filter(result -> !result.isCompletedExceptionally())
        .count();
  }

  private double failures(String reason) {
    return metrics.counter("elanus_login_failures", "reason", reason).count();
  }

  @Test
  void throttledSourceCannotProbeTheCacheButAuthenticatedConnectionsContinue() {
    assertThat(admitted(i -> verify("ann", "guess" + i, NEIGHBOR))).isEqualTo(10);

    assertThat(failures("throttled")).isEqualTo(190);
    assertThat(verify("ann", "secret", NEIGHBOR)).isCompletedExceptionally();
    assertThat(verify("ann", "secret", CLIENT)).isCompletedWithValue(true);
    assertThat(verify("ann", "secret", new Peer("10.0.0.2", "1"))).isCompletedWithValue(true);
  }

  @Test
  void guessingOnAnAuthenticatedConnectionIsThrottled() {
    assertThat(admitted(i -> verify("ann", "guess" + i, CLIENT))).isEqualTo(10);
    assertThat(verify("ann", "secret", CLIENT)).isCompletedExceptionally();
  }

  @Test
  void successfulLoginsDoNotResetTheLimit() {
    assertThat(
            admitted(i ->
                verify("ann", "secret", new Peer("10.0.0.2", "c" + i))
                    .thenCompose(_ ->
                        verify("ann", "guess" + i, new Peer("10.0.0.2", /* connection= */ null)))))
        .isEqualTo(10);
  }

  @Test
  void distributedGuessingIsLimitedAndSparesKnownAddresses() {
    assertThat(admitted(i -> verify("ann", "guess" + i, new Peer("10.1.0." + i, "1"))))
        .isEqualTo(30);
    assertThat(admitted(i -> verify("ann", "secret", new Peer("10.0.0.1", "c" + i))))
        .isEqualTo(200);
  }

  @Test
  void sprayingIsLimitedAndDoesNotRevealUsers() {
    assertThat(admitted(i -> verify("user" + i, "guess", NEIGHBOR))).isEqualTo(60);
    assertThat(verify("ann", "guess", NEIGHBOR)).isCompletedExceptionally();
    assertThat(verify("ann", "secret", NEIGHBOR)).isCompletedWithValue(true);
  }

  @Test
  void guessingFromManyAddressesDoesNotDelayAFirstLogin() {
    for (int address = 0; address < 5; address++) {
      Peer guesser = new Peer("10.1.0." + address, "1");
      admitted(i -> verify("user" + i, "guess", guesser));
    }
    UserMeta bob = new UserMeta("bob", ANN.passwordHash(), "");

    CompletableFuture<Boolean> login =
        passwords.verify(new Credentials("bob", "secret"), bob, CLIENT);

    threads.step();
    assertThat(login).isCompletedWithValue(true);
  }

  @Test
  void passwordChangesBlockNeitherLoginsNorOtherUsers() {
    for (int i = 0; i < 1000; i++) {
      passwords.hash(as("ann"), "password" + i);
    }

    assertThat(passwords.hash(as("ann"), "another")).isCompletedExceptionally();
    assertThat(passwords.hash(as("bob"), "another")).isNotDone();
    assertThat(verify("bob", "first login", NEIGHBOR)).isNotDone();
  }

  @Test
  void ipv6PrefixCountsAsOneAddress() {
    assertThat(admitted(i -> verify("ann", "guess" + i, new Peer("2001:db8:0:1:0:0:0:" + i, "1"))))
        .isEqualTo(10);
  }

  @Test
  void unknownAndCachedUsersBothWaitForBcrypt() {
    List<CompletableFuture<Boolean>> results =
        List.of(verify("ann", "guess", NEIGHBOR), verify("bob", "guess", NEIGHBOR));

    assertThat(results).noneMatch(CompletableFuture::isDone).noneMatch(threads::await);
    assertThat(failures("invalid_credentials")).isEqualTo(2);
  }

  @Test
  void repeatedOutdatedPasswordCausesNoLockout() {
    for (int i = 0; i < 100; i++) {
      assertThat(threads.await(verify("ann", "outdated", NEIGHBOR))).isFalse();
    }
    assertThat(verify("ann", "secret", NEIGHBOR)).isCompletedWithValue(true);
  }

  @Test
  void passwordChangeAndDropInvalidateAuthenticatedConnections() {
    Credentials old = new Credentials("ann", "secret");
    UserMeta changed = new UserMeta("ann", Bcrypt.hash("other", Bcrypt.MIN_COST), "");
    assertThat(verify("ann", "secret", NEIGHBOR)).isCompletedWithValue(true);

    assertThat(threads.await(passwords.verify(old, changed, CLIENT))).isFalse();
    assertThat(threads.await(passwords.verify(old, /* user= */ null, NEIGHBOR))).isFalse();
  }

  @Test
  void rejectsBytesBeyondTheBcryptLimit() {
    String longest = "x".repeat(Bcrypt.MAX_BYTES);
    UserMeta bob = new UserMeta("bob", Bcrypt.hash(longest, Bcrypt.MIN_COST), "");

    assertThat(threads.await(passwords.verify(new Credentials("bob", longest + "y"), bob, CLIENT)))
        .isFalse();
    assertThat(threads.await(passwords.verify(new Credentials("bob", longest), bob, CLIENT)))
        .isTrue();
  }

  @Test
  void stateIsBoundedByEvictingTheLeastRecentlyUsed() {
    LruMap<String, Integer> map = new LruMap<>(2);
    map.put("a", 1);
    map.put("b", 2);
    assertThat(map.get("a")).isEqualTo(1);
    map.put("c", 3);

    assertThat(Stream.of("a", "b", "c").map(map::get)).containsExactly(1, null, 3);
  }
}
