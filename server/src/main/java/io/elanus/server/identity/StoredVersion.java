package io.elanus.server.identity;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.role.coord.context.ClusterVersionStore;
import io.elanus.server.cluster.Session;
import io.elanus.wire.meta.ClusterVersion;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// The cluster version in the [IdentityRecord], as one term of a coordinator knows it.
///
/// Thread-safe.
final class StoredVersion implements ClusterVersionStore {
  private final MetaStore meta;
  private final int maxVersion;
  private final Supplier<CompletableFuture<Void>> round;
  private volatile int current = ClusterVersion.MINIMUM;

  /// The version that the next round stores, unless the stored one is higher.
  private volatile int wanted = ClusterVersion.MINIMUM;

  /// Creates a version that is not loaded yet.
  ///
  /// @param round requests a round of the [StoreGuard], which calls [#next] and [#onStored]
  StoredVersion(MetaStore meta, int maxVersion, Supplier<CompletableFuture<Void>> round) {
    this.meta = meta;
    this.maxVersion = maxVersion;
    this.round = round;
  }

  /// Takes the version of `record`. A new deployment starts with the highest supported one.
  void load(IdentityRecord record) {
    current = record.requireSupported(maxVersion).version();
    wanted = record.exists() ? current : maxVersion;
  }

  /// Returns the version of the record that replaces `old`.
  int next(IdentityRecord old) {
    return Math.max(old.version(), wanted);
  }

  void onStored(int version) {
    current = version;
  }

  @Override
  public int current() {
    return current;
  }

  @Override
  public int latest() {
    return maxVersion;
  }

  @Override
  public CompletableFuture<List<String>> outdatedProcesses() {
    return Session.list(meta)
        .thenApply(members ->
            members.stream()
                .filter(member -> member.maxVersion() < maxVersion)
                .map(member ->
                    "the %s at %s supports only version %d"
                        .formatted(
                            member.roles().getFirst().label(),
                            member.address(),
                            member.maxVersion()))
                .toList());
  }

  @Override
  public CompletableFuture<Void> raise() {
    wanted = maxVersion;
    return round
        .get()
        .whenComplete((_, _) -> wanted = current)
        .thenRun(() -> {
          if (current < maxVersion) {
            throw DbException.withMessageSuffix(
                ErrorCode.SERVICE_UNAVAILABLE,
                "the cluster version could not be stored; try again");
          }
        });
  }
}
