package io.elanus.adapter.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.UnknownFieldSet;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.HealthProblem;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.random.Rng;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.testkit.Certificates;
import io.elanus.testkit.EtcdServer;
import io.etcd.jetcd.maintenance.StatusResponse;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(300)
final class EtcdSpaceTest {
  private static final long GB = 1L << 30;

  private static EtcdConfig config(Map<String, String> settings) {
    return ConfigBinder.bind(EtcdConfig.class, Settings.of(settings));
  }

  /// Checks three members without metrics: one is down, one is empty, and one has this status.
  ///
  /// @param quota 0 for a version before 3.6
  private static Optional<String> stateOf(long size, long quota) {
    var status = io.etcd.jetcd.api.StatusResponse.newBuilder();
    StatusResponse empty = new StatusResponse(status.build());
    if (quota > 0) {
      UnknownFieldSet.Field field = UnknownFieldSet.Field.newBuilder().addVarint(quota).build();
      status.setUnknownFields(UnknownFieldSet.newBuilder().addField(12, field).build());
    }
    StatusResponse filled = new StatusResponse(status.setDbSize(size).build());
    return new EtcdSpace(
            config(Map.of("etcd.endpoints", "127.0.0.1:1,127.0.0.1:2,127.0.0.1:3")),
            member ->
                member.getPort() == 1
                    ? CompletableFuture.failedFuture(new IOException("down"))
                    : CompletableFuture.completedFuture(member.getPort() == 2 ? empty : filled),
            /* tls= */ null)
        .check()
        .map(HealthProblem::state);
  }

  @Test
  void takesTheQuotaOfEachMemberFromItsStatus() {
    assertThat(stateOf(6 * GB, 8 * GB)).isEmpty();
    assertThat(stateOf(7 * GB, 8 * GB)).contains("almost full");
  }

  @Test
  void assumesTheDefaultQuotaUnlessTheDatabaseIsLarger() {
    assertThat(stateOf(GB, /* quota= */ 0)).isEmpty();
    assertThat(stateOf(2 * GB - 1, /* quota= */ 0)).contains("almost full");
    assertThat(stateOf(3 * GB, /* quota= */ 0)).isEmpty();
  }

  @Test
  @Tag("full")
  void warnsBeforeRealEtcdRaisesItsAlarm(@TempDir Path directory) throws Exception {
    Certificates certificates = new Certificates(directory);
    Certificates.Pair client = certificates.issue("client", "EC");
    try (EtcdServer server =
            EtcdServer.startWithTls(
                directory,
                certificates.issue("server", "EC"),
                certificates.authority(),
                "--quota-backend-bytes=" + (8 << 20),
                "--backend-batch-limit=1");
        SystemThreads threads = new SystemThreads("space", (_, _) -> {});
        MetaStore store =
            EtcdMetaStore.open(
                config(
                    Map.of(
                        "etcd.endpoints", server.endpoint(),
                        "etcd.requestTimeout", "60s",
                        "etcd.ssl.enabled", "true",
                        "etcd.ssl.tlsCACert", certificates.authority().toString(),
                        "etcd.ssl.tlsCert", client.certificate().toString(),
                        "etcd.ssl.tlsKey", client.key().toString())),
                threads,
                new Rng(1))) {
      Txn write = Txn.put("key", new byte[128 << 10]);
      int writes = 0;
      do {
        store.txn(write).get();
        writes++;
      } while (store.checkSpace().isEmpty());
      assertThat(writes).isGreaterThan(30);
      assertThat(store.checkSpace().map(HealthProblem::state)).contains("almost full");

      assertThatThrownBy(
              () -> {
                for (int i = 0; i < 100; i++) {
                  store.txn(write).get();
                  // Some versions of etcd do not check the quota for nested transactions.
                  store.grantLease(Duration.ofMinutes(1)).get();
                }
              })
          .hasMessageContaining("etcdctl alarm disarm");
      assertThat(store.checkSpace().orElseThrow().describe())
          .contains("etcd is full", "NOSPACE", "etcdctl alarm disarm");
    }
  }
}
