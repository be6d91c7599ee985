package io.elanus.role.coord.scrub;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Deadline;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.role.coord.balance.ChannelAssigner;
import io.elanus.role.coord.broadcast.BroadcastMessage;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.segment.Reloader;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.DataCoordService.DamagedFile;
import io.elanus.wire.service.DataCoordService.ScrubStatus;
import io.elanus.wire.service.Done;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ConcurrentSkipListSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Presents the channels whose WAL is damaged to `elanus verify` and `elanus repair` (rule S-12).
///
/// A repair changes checkpoints and broadcast tasks that a coordinator has in memory. The
/// coordinator therefore only stores the request and resigns, and its successor repairs the log
/// before it loads any state.
///
/// Thread-safe.
public final class WalDamage {
  private static final Logger log = LoggerFactory.getLogger(WalDamage.class);

  private static final String PREFIX = "coord/wal-repair/";

  private static final String PATH_PREFIX = ObjectKeys.WAL + "/";
  private static final int MAX_NAMED_COLLECTIONS = 20;

  /// Lets the response to a request leave before the coordinator resigns.
  private static final Duration RESIGNATION_DELAY = Duration.ofMillis(500);

  /// Exceeds the time that the next owner of a channel takes to meet its damage again.
  private static final Duration MIN_FAILURE_REPORT = Duration.ofSeconds(30);

  /// Gives up the unreadable records of a log. The future must not complete while it can still
  /// write.
  @FunctionalInterface
  public interface Repairer {
    CompletableFuture<?> repair(PChannel pchannel, long coordinatorTerm);
  }

  /// Why a repair has failed. It is reported until `end`, and afterwards while the log is known to
  /// be damaged.
  private record Failure(String problem, Deadline end) {}

  private final FencedStore store;
  private final ChannelAssigner channels;
  private final CatalogView catalog;
  private final Threads threads;
  private final Map<PChannel, Failure> failures = new ConcurrentSkipListMap<>();
  private final CompletableFuture<Void> resignation = new CompletableFuture<>();
  private final Set<PChannel> repaired = new ConcurrentSkipListSet<>();
  private volatile boolean canRepair;

  public WalDamage(
      FencedStore store, ChannelAssigner channels, CatalogView catalog, Threads threads) {
    this.store = store;
    this.channels = channels;
    this.catalog = catalog;
    this.threads = threads;
  }

  /// Runs the requested repairs. One that fails is not repeated, so that it does not keep the
  /// cluster without a coordinator.
  public CompletableFuture<Void> runRequests(Repairer repairer) {
    canRepair = true;
    return store
        .range(KeyRange.prefix(PREFIX), Integer.MAX_VALUE)
        .thenCompose(
            requests -> Futures.forEach(requests.entries(), request -> run(request, repairer)));
  }

  private CompletableFuture<?> run(KeyValue request, Repairer repairer) {
    PChannel pchannel = new PChannel(request.key().substring(PREFIX.length()));
    repaired.add(pchannel);
    return repairer
        .repair(pchannel, store.term())
        .exceptionally(failure -> {
          String problem =
              "the repair of the WAL of %s has failed: %s"
                  .formatted(pchannel, Futures.unwrap(failure).getMessage());
          log.atError().setCause(failure).log(problem);
          failures.put(
              pchannel, new Failure(problem, Deadline.after(threads.clock(), MIN_FAILURE_REPORT)));
          return null;
        })
        // A recovery from an earlier checkpoint would repeat the repair, and give up later writes
        // too.
        .thenCompose(_ -> store.checkpoint())
        .thenCompose(_ -> store.delete(request.key()));
  }

  /// Starts to reload the collections on the logs that [#runRequests] has repaired. Their replicas
  /// may have applied writes that are now lost, and a delete by filter would miss the rows that
  /// those hide.
  public void reloadRepaired(Reloader loads) {
    for (CollectionMeta collection : catalog.collections()) {
      if (collection.vchannels().stream().map(VChannel::pchannel).anyMatch(repaired::contains)) {
        // The release continues if this call times out, and the load follows it.
        var _ = loads.reload(collection.id(), Futures::done);
      }
    }
  }

  /// Returns `status` with an entry for each damaged log.
  public ScrubStatus addTo(ScrubStatus status) {
    Map<PChannel, String> problems = new TreeMap<>();
    channels.damaged().forEach((pchannel, damage) -> problems.put(pchannel, damage.problem()));
    failures.forEach((pchannel, failure) -> {
      if (problems.containsKey(pchannel) || !failure.end().hasPassed(threads.clock())) {
        problems.put(pchannel, failure.problem());
      }
    });
    List<DamagedFile> files = new ArrayList<>();
    problems.forEach((pchannel, problem) ->
        files.add(
            new DamagedFile(
                PATH_PREFIX + pchannel.name(),
                problem,
                describeContents(pchannel),
                /* rebuilt= */ false)));
    files.addAll(status.damaged());
    return new ScrubStatus(
        status.term(),
        status.running(),
        status.files(),
        status.readBytes(),
        status.totalBytes(),
        status.damagedCount() + problems.size(),
        files);
  }

  private String describeContents(PChannel pchannel) {
    List<String> names =
        catalog.storedCollections().stream()
            .filter(each ->
                each.vchannels().stream().anyMatch(shard -> shard.pchannel().equals(pchannel)))
            .map(each -> each.owner().databaseName() + "." + each.name())
            .sorted()
            .toList();
    int others = names.size() - MAX_NAMED_COLLECTIONS;
    return names.isEmpty()
        ? "the unreadable records of " + pchannel + ", which has no collection"
        : "the writes in the unreadable records of %s, which has the collections %s%s"
            .formatted(
                pchannel,
                String.join(", ", names.stream().limit(MAX_NAMED_COLLECTIONS).toList()),
                others > 0 ? " and " + others + " more" : "");
  }

  /// Returns whether `path` is that of a log in [#addTo], rather than of a file.
  public static boolean isLog(String path) {
    return path.startsWith(PATH_PREFIX);
  }

  /// Stores a request to repair the log at `path`. Fails with PARAMETER_INVALID if there is no such
  /// channel, or in a standalone server.
  public CompletableFuture<Done> requestRepair(String path) {
    String name = path.substring(PATH_PREFIX.length());
    if (channels.pchannels().stream().noneMatch(each -> each.name().equals(name))) {
      throw DbException.invalid("there is no channel " + name);
    }
    if (!canRepair) {
      throw DbException.invalid(
          "to repair the WAL of a standalone server, stop it and run 'elanus repair --data DIR'");
    }
    DbException reason =
        DbException.withMessageSuffix(
            ErrorCode.SERVICE_UNAVAILABLE, "the next coordinator repairs the WAL of " + name);
    return store
        .put(PREFIX + name, new byte[0])
        .thenApply(_ -> {
          threads
              .timers()
              .after(
                  RESIGNATION_DELAY,
                  Runnable::run,
                  () -> resignation.completeExceptionally(reason));
          return Done.INSTANCE;
        });
  }

  /// Returns a future that fails when the coordinator must resign. It never completes normally.
  public CompletableFuture<Void> resignation() {
    return resignation;
  }

  /// Throws DATA_INTEGRITY if a damaged log would keep `message` from finishing, and thus its locks
  /// from being released.
  public void admit(BroadcastMessage message) {
    for (VChannel target : message.targets()) {
      ChannelAssigner.Damage damage = channels.damaged().get(target.pchannel());
      if (damage != null && (!damage.isOpen() || message.ackSyncUp())) {
        throw DbException.withMessageSuffix(ErrorCode.DATA_INTEGRITY, damage.problem());
      }
    }
  }
}
