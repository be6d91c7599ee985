package io.elanus.engine.log.object;

import io.elanus.base.id.PChannel;
import io.elanus.engine.log.WalErrors;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.RangeResult;
import io.elanus.engine.storage.meta.Txn;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/// A writer's claim to a log, which holds until the next one replaces it in the metadata store.
///
/// Thread-safe.
///
/// @param epoch increases each time the log is opened, even within a term
record Fence(MetaStore meta, PChannel pchannel, long term, long epoch) {
  private static final String PREFIX = "wal/fence/";

  /// Claims an epoch above both the stored one and `above`. Fails with CHANNEL_NOT_AVAILABLE if a
  /// higher term has a claim.
  static CompletableFuture<Fence> raise(MetaStore meta, PChannel pchannel, long term, long above) {
    String key = PREFIX + pchannel.name();
    return meta.get(key)
        .thenCompose(entry -> {
          Fence former = parse(meta, pchannel, entry);
          if (former.term > term) {
            throw WalErrors.fenced(pchannel, term);
          }
          Fence raised = new Fence(meta, pchannel, term, Math.max(former.epoch, above) + 1);
          Txn.Builder txn =
              Txn.builder().put(key, (term + " " + raised.epoch).getBytes(StandardCharsets.UTF_8));
          entry.ifPresentOrElse(
              stored -> txn.ifModRevision(key, stored.modRevision()), () -> txn.ifAbsent(key));
          return meta.txn(txn.build())
              .thenCompose(result ->
                  result.succeeded()
                      ? CompletableFuture.completedFuture(raised)
                      : raise(meta, pchannel, term, above));
        });
  }

  private static Fence parse(MetaStore meta, PChannel pchannel, Optional<KeyValue> entry) {
    String[] parts =
        entry.map(it -> new String(it.value(), StandardCharsets.UTF_8)).orElse("0 0").split(" ", 2);
    return new Fence(meta, pchannel, Long.parseLong(parts[0]), Long.parseLong(parts[1]));
  }

  /// Succeeds if the claim still holds, so that every later writer finds the objects that were
  /// stored before this call. Fails with CHANNEL_NOT_AVAILABLE if it does not.
  CompletableFuture<Void> check() {
    return meta.get(PREFIX + pchannel.name()).thenAccept(this::require);
  }

  /// Reads the claims to all logs, for [#checkAmong].
  static CompletableFuture<List<KeyValue>> readAll(MetaStore meta) {
    return meta.range(KeyRange.prefix(PREFIX)).thenApply(RangeResult::entries);
  }

  /// Like [#check], for the objects that were stored before the read of `claims` began.
  void checkAmong(List<KeyValue> claims) {
    String key = PREFIX + pchannel.name();
    require(claims.stream().filter(claim -> claim.key().equals(key)).findFirst());
  }

  private void require(Optional<KeyValue> entry) {
    Fence stored = parse(meta, pchannel, entry);
    if (stored.term != term || stored.epoch != epoch) {
      throw WalErrors.fenced(pchannel, term);
    }
  }
}
