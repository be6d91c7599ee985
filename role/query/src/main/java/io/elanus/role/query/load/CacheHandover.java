package io.elanus.role.query.load;

import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.LoopThread;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.engine.storage.cache.CacheSession;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.QueryNodeService.CachedFile;
import io.elanus.wire.service.QueryNodeService.CachedPages;
import io.elanus.wire.service.QueryNodeService.ListCachedPages;
import io.elanus.wire.service.QueryNodeService.WarmSegment;
import io.elanus.wire.service.QueryNodeService.WarmupProgress;
import io.elanus.wire.service.ServiceRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Tells other QueryNodes which pages of a segment are in the block cache, and fetches those that
/// they have. It keeps no reference to the segment, so it never delays a release.
///
/// Thread-safe.
record CacheHandover(SealedSegmentManager segments, Clock clock) {
  /// Short calls need no cancellation, and let the segments of a node take turns.
  private static final Duration CALL_TIME = Duration.ofSeconds(2);

  CompletableFuture<CachedPages> list(ListCachedPages request) {
    return Futures.submit(
        LoopThread::offload,
        () -> {
          List<CachedFile> files = new ArrayList<>();
          CacheSession session = sessionOf(request.segment());
          if (session != null) {
            session.heat().forEach((key, heat) -> files.add(new CachedFile(key, heat)));
          }
          return new CachedPages(files);
        });
  }

  CompletableFuture<WarmupProgress> warm(
      CallContext context, WarmSegment request, @Nullable ServiceRegistry<QueryNodeService> peers) {
    CacheSession session = sessionOf(request.segment());
    if (session == null || peers == null) {
      return CompletableFuture.completedFuture(new WarmupProgress(/* finished= */ true));
    }
    ListCachedPages listing = new ListCachedPages(request.segment());
    return Futures.call(() -> peers.node(request.source()).cachedPages(context, listing))
        .thenComposeAsync(
            pages -> {
              Map<String, byte[]> heat = new TreeMap<>();
              pages.files().forEach(file -> heat.put(file.key(), file.heat()));
              return session.warm(heat, Deadline.after(clock, CALL_TIME));
            },
            LoopThread::offload)
        .thenApply(WarmupProgress::new);
  }

  private @Nullable CacheSession sessionOf(SegmentId id) {
    LoadedSegment loaded = segments.acquire(id);
    if (loaded == null) {
      return null;
    }
    loaded.segment().release();
    return loaded.files.cacheSession();
  }
}
