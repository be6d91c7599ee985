package io.elanus.engine.log.object;

import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Duty;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.RetryPolicy;
import io.elanus.base.time.Timers;
import io.elanus.engine.log.object.SharedObject.Member;
import io.elanus.engine.log.object.SharedObject.Part;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.object.ObjectStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Lets the logs of a process that wait for the [UploadBudget] share one upload, so that the
/// latency of a write does not grow with the number of busy PChannels.
///
/// A [SharedObject] is temporary. Each log keeps its records in memory, and later stores them as an
/// object of its own. Only a writer that takes a log over before that reads the shared objects
/// ([LogEnd]). A shared upload is not repeated either: if it fails or is slow, the logs upload
/// their own objects at once.
///
/// Confined to the backend's event loop.
final class SharedUploads {
  /// The maximum size of the records in a shared object, and in each of its members.
  static final int MAX_BYTES = 2 << 20;

  private static final Logger LOG = LoggerFactory.getLogger(SharedUploads.class);

  /// Bounds the requests and the memory while the store hangs.
  private static final int MAX_RUNNING = 16;

  private static final Duration MIN_PATIENCE = Duration.ofSeconds(1);
  private static final Duration SWEEP_DELAY = Duration.ofSeconds(5);

  /// The number of objects after which the next sweep begins a new page. Azure steps over 5,000
  /// deleted ones in a request.
  private static final int PAGE_OBJECTS = 4000;

  /// The records that a log has not begun to upload.
  record Offer(Member member, long bytes) {}

  /// An accepted [Offer].
  ///
  /// @param onOutcome is told whether the part is stored. After `false`, it may be told again.
  record Share(Part part, Consumer<Boolean> onOutcome) {}

  /// A page in the directory of `pchannel`.
  private record Page(PChannel pchannel, String name) {
    String prefix() {
      return SharedObject.directoryOf(pchannel) + name;
    }
  }

  private final ObjectStore objects;
  private final ObjectLog.Deps deps;
  private final Map<PChannel, ObjectLog> logs;
  private final Duty deletions;

  /// The pages that the next sweep lists, by their prefix.
  private final Map<String, Page> unswept = new TreeMap<>();

  /// The page of each running upload.
  private final List<String> running = new ArrayList<>();

  private long pageNumber;
  private volatile String page;
  private long uploadedToPage;
  private boolean isSweepPending;
  private boolean isSweeping;
  private int failedSweeps;

  /// Whether the logs are being told that a shared object is stored.
  private boolean isConfirming;

  /// The read that confirms that object, once the first log has asked for it.
  private @Nullable CompletableFuture<List<KeyValue>> fences;

  /// Creates the uploads of a live view of the latest handle of each log.
  SharedUploads(ObjectStore objects, ObjectLog.Deps deps, Map<PChannel, ObjectLog> logs) {
    this.objects = objects;
    this.deps = deps;
    this.logs = logs;
    this.deletions = new Duty(Duty.Kind.WAL_TRUNCATION, deps.clock());
    this.pageNumber = deps.clock().wallMs();
    this.page = SharedObject.page(pageNumber);
  }

  /// Returns the page of the next uploads, in which only logs with a marker take part. Thread-safe.
  String page() {
    return page;
  }

  /// Uses the turn of `first` in the budget for its records and those of other logs. Returns false
  /// if there is nothing to share.
  boolean tryUpload(ObjectLog first) {
    if (running.size() >= MAX_RUNNING || first.offer() == null) {
      return false;
    }
    List<ObjectLog> candidates = new ArrayList<>(logs.values());
    candidates.remove(first);
    candidates.addFirst(first);
    String directory = SharedObject.directoryOf(first.pchannel());
    List<ObjectLog> sharing = new ArrayList<>();
    List<Member> members = new ArrayList<>();
    long bytes = 0;
    int namesLength = 0;
    for (ObjectLog log : candidates) {
      Offer offer = log.offer();
      if (offer != null
          && bytes + offer.bytes <= MAX_BYTES
          && namesLength + offer.member.name().length() <= SharedObject.MAX_NAMES_LENGTH
          && SharedObject.directoryOf(log.pchannel()).equals(directory)) {
        sharing.add(log);
        members.add(offer.member);
        bytes += offer.bytes;
        namesLength += offer.member.name().length();
      }
    }
    if (sharing.size() < 2) {
      return false;
    }
    long total = bytes;
    upload(
        SharedObject.of(page, uploadedToPage++, members),
        sharing.stream().map(log -> log.share(total)).toList(),
        first.pchannel());
    return true;
  }

  private void upload(SharedObject object, List<Share> shares, PChannel pchannel) {
    byte[] content = object.encode(shares.stream().map(Share::part).toList());
    Consumer<Boolean> report = isStored -> shares.forEach(it -> it.onOutcome.accept(isStored));
    Duration patience = Collections.max(List.of(MIN_PATIENCE, deps.budget().slowDuration()));
    Timers.Cancellable timeout = deps.scheduler().schedule(patience, () -> report.accept(false));
    long startNanos = deps.budget().nanoTime();
    String used = page;
    running.add(used);
    Futures.onComplete(
        CompletableFuture.runAsync(() -> objects.put(object.key(), content), deps.blocking()),
        (_, failure) -> {
          running.remove(used);
          timeout.cancel();
          if (failure == null) {
            deps.budget().recordUpload(startNanos);
          }
          isConfirming = true;
          try {
            report.accept(failure == null);
          } finally {
            isConfirming = false;
            fences = null;
          }
          sweepLater(pchannel, used);
        },
        deps.loop().unlessClosed());
  }

  /// Like [Fence#check], but the members of a shared object share one read of the metadata store.
  /// That read begins after everything that they know to be stored, because they all learn of the
  /// object within one task of the event loop.
  CompletableFuture<Void> check(Fence fence) {
    if (!isConfirming) {
      return fence.check();
    }
    if (fences == null) {
      fences = Fence.readAll(fence.meta());
    }
    return fences.thenAccept(fence::checkAmong);
  }

  /// Deletes the obsolete objects in a page of the directory of `pchannel` soon, and then
  /// repeatedly until none of this process is left. An idle process therefore makes no requests.
  void sweepLater(PChannel pchannel, String name) {
    sweepLater(new Page(pchannel, name));
  }

  private void sweepLater(Page swept) {
    unswept.put(swept.prefix(), swept);
    scheduleSweep();
  }

  private void scheduleSweep() {
    if (!isSweepPending) {
      isSweepPending = true;
      deps.scheduler().schedule(SWEEP_DELAY, this::sweep);
    }
  }

  /// Returns the progress of the sweeps. Thread-safe.
  Duty deletions() {
    return deletions;
  }

  private void sweep() {
    isSweepPending = false;
    if (isSweeping) {
      scheduleSweep();
      return;
    }
    isSweeping = true;
    if (uploadedToPage >= PAGE_OBJECTS && page.equals(SharedObject.page(pageNumber))) {
      pageNumber = Math.max(pageNumber + 1, deps.clock().wallMs());
    }
    Sweep sweep = new Sweep();
    unswept.clear();
    deletions.begin(this);
    Futures.onComplete(
        Futures.submit(deps.blocking(), sweep::findObsolete)
            .thenCompose(keys -> deps.deleteAll(keys, objects::deleteListed))
            .thenCompose(_ -> deps.inParallel(sweep.openLogs(), sweep::updateMarkers)),
        (_, failure) -> {
          isSweeping = false;
          if (failure == null) {
            deletions.cancel(this); // It does not show that a log has been truncated.
            uploadedToPage = page.equals(sweep.nextPage) ? uploadedToPage : 0;
            page = sweep.nextPage;
          } else {
            deletions.end(this, failure);
          }
          failedSweeps = failure == null ? 0 : failedSweeps + 1;
          if (failure != null && RetryPolicy.isWorthLogging(failedSweeps)) {
            LOG.atWarn()
                .log(
                    "failed to delete shared WAL objects, retrying: {}",
                    Futures.unwrap(failure).getMessage());
          }
          (failure == null ? sweep.withOwnLeft : sweep.pages).forEach(this::sweepLater);
        },
        deps.loop().unlessClosed());
  }

  /// One search for the shared objects whose parts are all stored elsewhere: in the log's own
  /// object, or in the manifest of a later epoch. It considers the objects of this process and of
  /// the writers that it has replaced. Of several successors, the last one deletes an object.
  private final class Sweep {
    private final Map<PChannel, ObjectLog> handles = new TreeMap<>(logs);
    private final Map<PChannel, Long> latestEpochs = new HashMap<>();
    private final List<Page> pages = List.copyOf(unswept.values());
    private final List<Page> withOwnLeft = new ArrayList<>();
    private final String nextPage = SharedObject.page(pageNumber);

    /// The pages that can have objects of this process which the listings do not show.
    private final List<String> inUse =
        Stream.concat(running.stream(), Stream.of(page, nextPage)).toList();

    /// Blocks.
    List<String> findObsolete() {
      return pages.stream().flatMap(it -> findObsolete(it).stream()).distinct().toList();
    }

    private List<String> findObsolete(Page listed) {
      List<String> keys = new ArrayList<>();
      boolean hasOwnLeft = false;
      for (SharedObject object : SharedObject.list(objects, listed.pchannel, listed.name)) {
        List<Member> members = object.members();
        if (members.stream().noneMatch(member -> localEpoch(member) >= member.epoch())) {
          continue;
        }
        if (members.stream().allMatch(this::isObsolete)) {
          keys.add(object.key());
        } else {
          hasOwnLeft |= members.stream().anyMatch(member -> localEpoch(member) == member.epoch());
        }
      }
      // The pages of this process are swept in any case, and listing them all is slow.
      if (hasOwnLeft && !listed.name.equals(SharedObject.ALL_PAGES)) {
        withOwnLeft.add(listed);
      }
      return keys;
    }

    List<ObjectLog> openLogs() {
      return handles.values().stream().filter(log -> !log.isClosed()).toList();
    }

    /// Lets `log` use the next page, and forgets those without objects of this process. If an
    /// object of a former writer is left, the marker of the log that needs it remains. Blocks.
    void updateMarkers(ObjectLog log) {
      long epoch = log.manifest().epoch();
      log.markers().add(epoch, nextPage);
      log.markers()
          .retain(
              epoch,
              name ->
                  inUse.contains(name)
                      || withOwnLeft.stream().anyMatch(it -> it.name.equals(name)));
    }

    private long localEpoch(Member member) {
      ObjectLog log = handles.get(member.pchannel());
      return log == null ? 0 : log.manifest().epoch();
    }

    private boolean isObsolete(Member member) {
      ObjectLog log = handles.get(member.pchannel());
      if (log != null && localEpoch(member) == member.epoch()) {
        if (member.sequence() <= log.lastComplete()) {
          return true;
        }
        if (!log.isClosed()) {
          return false;
        }
      }
      return localEpoch(member) > member.epoch()
          || latestEpochs.computeIfAbsent(
                  member.pchannel(), it -> new LogDirectory(objects, it).readOwners().latestEpoch())
              > member.epoch();
    }
  }
}
