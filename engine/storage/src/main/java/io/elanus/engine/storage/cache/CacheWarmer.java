package io.elanus.engine.storage.cache;

import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Fetches pages that no reader has asked for yet, because another cache has them. The warm-ups of
/// all sessions share a few of the [Fetcher]'s threads, and the hottest page of any goes first.
///
/// Pages are claimed only when their request starts, so a reader never waits for a queued one.
///
/// Thread-safe.
final class CacheWarmer {
  static final int MAX_REQUESTS = 32;

  private static final long MAX_REQUEST_BYTES =
      (long) CachedObject.MAX_FETCH_PAGES * CacheFile.PAGE_BYTES;

  /// An `object` and the `heat` of its pages in the other cache.
  record Part(CachedObject object, byte[] heat) {}

  private record Request(Warmup warmup, CachedObject object, int[] pages, int heat) {}

  /// Passes over the pages of its parts once for each heat. Guarded by the warmer's lock.
  private static final class Warmup {
    final List<Part> parts;
    final Deadline deadline;
    final CompletableFuture<Boolean> result = new CompletableFuture<>();

    /// The heat of the current pass, or negative once nothing is left to request.
    int heat = CachedObject.MAX_HEAT;

    int part;
    int page;
    int running;
    @Nullable Throwable failure;

    Warmup(List<Part> parts, Deadline deadline) {
      this.parts = parts;
      this.deadline = deadline;
    }
  }

  private final BlockCache cache;
  private final Clock clock;

  /// Oldest first. Guarded by `this`, like `running`.
  private final List<Warmup> warmups = new ArrayList<>();

  private int running;

  CacheWarmer(BlockCache cache, Clock clock) {
    this.cache = cache;
    this.clock = clock;
  }

  /// See [CacheSession#warm].
  CompletableFuture<Boolean> warm(List<Part> parts, Deadline deadline) {
    parts.forEach(part -> part.object.inherit(part.heat));
    Warmup warmup = new Warmup(parts, deadline);
    synchronized (this) {
      warmups.add(warmup);
    }
    proceed();
    return warmup.result;
  }

  /// Starts requests up to the limit, and completes the warm-ups that have ended.
  private void proceed() {
    for (Request next = nextRequest(); next != null; next = nextRequest()) {
      Request request = next;
      String key = request.object.entry().header.key();
      cache.fetcher().submit(key, () -> run(request), failure -> finish(request, failure));
    }
    takeEnded().forEach(ended -> Futures.complete(ended.result, ended.heat < 0, ended.failure));
  }

  private boolean isActive(Warmup warmup) {
    return warmup.heat >= 0 && warmup.failure == null && !warmup.deadline.hasPassed(clock);
  }

  private synchronized List<Warmup> takeEnded() {
    List<Warmup> ended =
        warmups.stream().filter(warmup -> warmup.running == 0 && !isActive(warmup)).toList();
    warmups.removeAll(ended);
    return ended;
  }

  private synchronized @Nullable Request nextRequest() {
    Request request = null;
    while (request == null && running < MAX_REQUESTS) {
      Warmup hottest =
          warmups.stream()
              .filter(this::isActive)
              .max(Comparator.comparingInt(warmup -> warmup.heat))
              .orElse(null);
      if (hottest == null) {
        break;
      }
      request = advance(hottest);
    }
    return request;
  }

  /// Returns the next request of the current pass, or starts the next pass and returns null.
  private @Nullable Request advance(Warmup warmup) {
    // Pages between the wanted ones save requests, but must not take the room of any.
    boolean withGaps = cache.hasRoomForWarmup(MAX_REQUESTS * MAX_REQUEST_BYTES);
    for (; warmup.part < warmup.parts.size(); warmup.part++, warmup.page = 0) {
      Part part = warmup.parts.get(warmup.part);
      int[] pages = part.object.nextMissing(part.heat, warmup.heat, warmup.page, withGaps);
      if (pages.length > 0 && !part.object.users.isEmpty()) {
        warmup.page = pages[pages.length - 1] + 1;
        warmup.running++;
        running++;
        return new Request(warmup, part.object, pages, warmup.heat);
      }
    }
    warmup.part = 0;
    warmup.heat--;
    return null;
  }

  private void run(Request request) {
    if (!cache.retain(request.object)) {
      return;
    }
    try {
      if (!request.object.warm(request.pages, request.heat)) {
        synchronized (this) {
          request.warmup.heat = -1; // The remaining pages are no hotter.
        }
      }
    } finally {
      cache.release(request.object);
    }
  }

  private void finish(Request request, @Nullable Throwable failure) {
    synchronized (this) {
      running--;
      request.warmup.running--;
      if (failure != null) {
        request.warmup.failure = failure;
      }
    }
    proceed();
  }
}
