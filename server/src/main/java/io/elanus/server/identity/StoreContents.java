package io.elanus.server.identity;

import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.catalog.CatalogKeys;
import io.elanus.role.coord.segment.ObjectPaths;
import io.elanus.role.coord.segment.SegmentChange;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.codec.WireJson;
import java.util.Collections;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Compares the stores by their contents where their identities are not conclusive. A coordinator
/// may be running meanwhile.
///
/// Thread-safe.
record StoreContents(MetaStore meta, ObjectStore objects, Executor blocking) {
  /// Captures the directory of a segment. A shared bucket may have other objects under the prefix.
  private static final Pattern SEGMENT_KEY = Pattern.compile("(segments/\\d+/\\d+/\\d+[^/]*/).+");

  /// Returns why metadata without a confirmed identity cannot be that of a new deployment, or null.
  /// The identity is read last, because a coordinator confirms it before any data is written.
  CompletableFuture<@Nullable String> mismatchOfNewStores(BooleanSupplier hasLogs) {
    return CompletableFuture.supplyAsync(() -> describeData(hasLogs), blocking)
        .thenCompose(data ->
            meta.get(IdentityRecord.KEY)
                .thenApply(entry ->
                    data.isEmpty() || IdentityRecord.of(entry).isConfirmed()
                        ? null
                        : "the metadata is missing: it is empty, but " + data));
  }

  private String describeData(BooleanSupplier hasLogs) {
    if (!storedSegments().isEmpty()) {
      return "the object store has segments";
    }
    return hasLogs.getAsBoolean() ? "the WAL has logs" : "";
  }

  /// Returns whether the object store lacks a segment that is live before and after its listing.
  CompletableFuture<Boolean> lacksSegments() {
    return liveSegments()
        .thenApplyAsync(
            live -> {
              live.removeAll(storedSegments());
              return live;
            },
            blocking)
        .thenCompose(
            missing -> liveSegments().thenApply(live -> !Collections.disjoint(live, missing)));
  }

  private Set<String> storedSegments() {
    return objects.list(ObjectPaths.SEGMENTS).stream()
        .map(stat -> SEGMENT_KEY.matcher(stat.key()))
        .filter(Matcher::matches)
        .map(key -> key.group(1))
        .collect(Collectors.toSet());
  }

  /// Returns the directories of the live segments of existing collections.
  private CompletableFuture<Set<String>> liveSegments() {
    return meta.range(KeyRange.prefix(CatalogKeys.COLLECTIONS))
        .thenApply(range -> range.entries().stream().map(KeyValue::key).collect(Collectors.toSet()))
        .thenCombine(
            meta.range(KeyRange.prefix(SegmentChange.SEGMENTS)),
            (collections, segments) ->
                segments.entries().stream()
                    .map(entry -> WireJson.read(entry.value(), SegmentRecord.class))
                    .filter(SegmentRecord::isLive)
                    .map(SegmentRecord::meta)
                    .filter(segment ->
                        collections.contains(
                            CatalogKeys.COLLECTIONS + segment.location().collectionId().value()))
                    .map(segment -> ObjectPaths.asDirectory(segment.path()))
                    .collect(Collectors.toCollection(HashSet::new)));
  }
}
