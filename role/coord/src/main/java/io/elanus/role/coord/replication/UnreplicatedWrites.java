package io.elanus.role.coord.replication;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.ReplicateCheckpoint;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReplicationResponse.ChannelLog;
import io.elanus.wire.service.ReplicationResponse.Unreplicated;
import io.elanus.wire.service.StreamingService.ReadLog;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Summarizes the part of a former primary's log that its promoted secondary never received.
///
/// Confined to the replication loop.
final class UnreplicatedWrites {
  private static final int READ_BYTES = 4 << 20;
  private static final int MAX_REPORTED = 100;

  private final ReplicationDeps deps;
  private final CallContext caller;
  private final Map<String, Long> counts = new TreeMap<>();
  private boolean complete = true;

  UnreplicatedWrites(ReplicationDeps deps, CallContext caller) {
    this.deps = deps;
    this.caller = caller;
  }

  /// Reads each log from `progress`, the link's, and counts what follows the secondary's
  /// checkpoint.
  CompletableFuture<Unreplicated> find(
      @Nullable LinkProgress progress, List<ReplicateCheckpoint> salvage) {
    int channels = deps.pchannels().size();
    if (progress == null
        || progress.channels().size() != channels
        || salvage.size() != channels
        || !salvage.stream().allMatch(each -> each.follows(deps.clusterId(), progress.epoch()))) {
      return CompletableFuture.completedFuture(new Unreplicated(List.of(), /* complete= */ false));
    }
    return deps.retry(caller, deps::logs)
        .thenCompose(logs ->
            Futures.forEach(
                IntStream.range(0, channels).boxed().toList(),
                i -> scan(logs.get(i), progress.channels().get(i).next(), salvage.get(i).tick())))
        .thenApply(_ -> {
          List<String> changes = new ArrayList<>();
          counts.entrySet().stream()
              .limit(MAX_REPORTED)
              .forEach(each -> changes.add(each.getKey() + ": " + each.getValue()));
          if (counts.size() > MAX_REPORTED) {
            changes.add("other kinds of changes: " + (counts.size() - MAX_REPORTED));
          }
          return new Unreplicated(changes, complete);
        });
  }

  private CompletableFuture<Void> scan(ChannelLog log, MessageId from, HybridTs replicated) {
    if (from.isAfter(log.log().end())) {
      return Futures.done();
    }
    return deps.retry(
            caller,
            context -> deps.wal().readLog(context, new ReadLog(log.pchannel(), from, READ_BYTES)))
        .thenApply(batch -> {
          batch.entries().stream()
              .filter(entry -> entry.tick().isAfter(replicated))
              .forEach(entry -> count(entry.messages()));
          return batch.next();
        })
        .exceptionallyCompose(failure -> {
          complete = false;
          return Futures.errorOf(failure).code() == ErrorCode.IO_KEY_NOT_FOUND
              ? CompletableFuture.completedFuture(log.log().end().next())
              : CompletableFuture.failedFuture(failure);
        })
        .thenCompose(next -> scan(log, next, replicated));
  }

  /// Counts one unit. The deletes of a write that replaces rows lose no key.
  private void count(List<WalMessage> unit) {
    boolean inserts = unit.stream().anyMatch(message -> message.body() instanceof Message.Insert);
    unit.stream()
        .filter(message -> !(inserts && message.body() instanceof Message.Delete))
        .forEach(this::count);
  }

  private void count(WalMessage message) {
    switch (message.body()) {
      case Message.Insert insert ->
          add("rows inserted into " + nameOf(insert.collectionId()), insert.rows().rows());
      case Message.Delete delete ->
          add("keys deleted from " + nameOf(delete.collectionId()), delete.keys().size());
      case Message.FlushesAll _, Message.AlterReplicateConfig _ -> {}
      case Message.Broadcast ddl when message.vchannel().isControlChannel() ->
          add(describe(ddl), 1);
      default -> {}
    }
  }

  private String describe(Message.Broadcast ddl) {
    String object =
        switch (ddl) {
          case Message.CreateCollection create -> create.collection().qualifiedName();
          case Message.AlterCollection alter -> alter.after().qualifiedName();
          case Message.DropCollection drop -> drop.name();
          case Message.UndropCollection undrop -> undrop.name();
          case Message.TruncateCollection truncate -> nameOf(truncate.collectionId());
          case Message.CreatePartition create ->
              create.partition().name() + " in " + nameOf(create.collectionId());
          case Message.DropPartition drop -> "in " + nameOf(drop.collectionId());
          case Message.CreateIndex create -> "on " + nameOf(create.index().collectionId());
          case Message.CommitImport commit -> "into " + nameOf(commit.collectionId());
          case Message.CreateDatabase create -> create.database().name();
          case Message.DropDatabase drop -> drop.name();
          case Message.AlterAlias alter -> alter.alias().alias();
          case Message.DropAlias drop -> drop.alias();
          case Message.AlterAccess _ -> "(users, roles or grants)";
          default -> "";
        };
    return (ddl.type().name().toLowerCase(Locale.ROOT).replace('_', ' ') + " " + object).strip();
  }

  private void add(String change, long count) {
    counts.merge(change, count, Long::sum);
  }

  private String nameOf(CollectionId id) {
    CollectionMeta collection = deps.catalog().collection(id);
    return collection == null ? "the dropped collection " + id : collection.qualifiedName();
  }
}
