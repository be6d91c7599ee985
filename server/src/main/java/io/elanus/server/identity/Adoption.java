package io.elanus.server.identity;

import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.catalog.CatalogKeys;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.segment.ObjectPaths;
import io.elanus.role.coord.segment.SegmentChange;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.tso.Tso;
import io.elanus.wire.codec.WireJson;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Judges by their contents whether stores without an identity belong together. They are either new
/// or were written by an earlier version.
///
/// @param mismatch why the stores do not belong together, or null
/// @param hasUnknownCollections whether there are segments of collections that the metadata does
///   not know. An earlier version may have run on after losing its metadata, but a dropped
///   collection can leave such segments too.
/// @param lacksSegments whether any live segment is missing from the object store
record Adoption(@Nullable String mismatch, boolean hasUnknownCollections, boolean lacksSegments) {
  /// Captures the directory of a segment, its collection id and its segment id.
  private static final Pattern SEGMENT_KEY =
      Pattern.compile(
          "(segments/([0-9]{1,18}|[1-8][0-9]{18})/[0-9]+/([0-9]{1,18}|[1-8][0-9]{18})[^/]*/).+");

  private record StoredSegment(String directory, long collection, long id) {}

  private record Contents(List<StoredSegment> segments, boolean hasLogs) {}

  /// Reads the stores. A coordinator may be running, so the metadata that must cover the contents
  /// is read after them, and the metadata that they must cover is read before.
  static CompletableFuture<Adoption> inspect(
      MetaStore meta, BooleanSupplier hasLogs, ObjectStore objects, Executor blocking) {
    return read(meta, "streaming/", SegmentChange.SEGMENTS)
        .thenCompose(before ->
            CompletableFuture.supplyAsync(
                    () -> new Contents(segmentsIn(objects), hasLogs.getAsBoolean()), blocking)
                .thenCompose(contents ->
                    read(
                            meta,
                            FencedStore.TERM_KEY,
                            Tso.ID_KEY,
                            CatalogKeys.COLLECTIONS,
                            CatalogKeys.REPLICATION,
                            SegmentChange.SEGMENTS)
                        .thenApply(after -> judge(before, contents, after))));
  }

  private static CompletableFuture<Map<String, byte[]>> read(MetaStore meta, String... prefixes) {
    CompletableFuture<Map<String, byte[]>> all = CompletableFuture.completedFuture(new TreeMap<>());
    for (String prefix : prefixes) {
      all =
          all.thenCompose(values ->
              meta.range(KeyRange.prefix(prefix))
                  .thenApply(range -> {
                    range.entries().forEach(entry -> values.put(entry.key(), entry.value()));
                    return values;
                  }));
    }
    return all;
  }

  private static List<StoredSegment> segmentsIn(ObjectStore objects) {
    return objects.list(ObjectPaths.SEGMENTS).stream()
        .map(stat -> SEGMENT_KEY.matcher(stat.key()))
        .filter(Matcher::matches)
        .map(key ->
            new StoredSegment(
                key.group(1), Long.parseLong(key.group(2)), Long.parseLong(key.group(3))))
        .toList();
  }

  private static Adoption judge(
      Map<String, byte[]> before, Contents contents, Map<String, byte[]> after) {
    Set<Long> known = new HashSet<>();
    Set<String> live = new HashSet<>();
    after.forEach((key, value) -> {
      if (key.startsWith(CatalogKeys.COLLECTIONS)) {
        known.add(Long.parseLong(key.substring(CatalogKeys.COLLECTIONS.length())));
      } else if (key.startsWith(SegmentChange.SEGMENTS)) {
        SegmentRecord record = WireJson.read(value, SegmentRecord.class);
        long collection = record.meta().location().collectionId().value();
        known.add(collection);
        if (record.isLive()
            && before.containsKey(key)
            && after.containsKey(CatalogKeys.COLLECTIONS + collection)) {
          live.add(ObjectPaths.asDirectory(record.meta().path()));
        }
      }
    });
    Set<String> missing = new HashSet<>(live);
    contents.segments().forEach(segment -> missing.remove(segment.directory()));
    return new Adoption(
        mismatch(before, contents, after, !live.isEmpty() && missing.equals(live)),
        contents.segments().stream().anyMatch(segment -> !known.contains(segment.collection())),
        !missing.isEmpty());
  }

  private static @Nullable String mismatch(
      Map<String, byte[]> before, Contents contents, Map<String, byte[]> after, boolean lacksAll) {
    List<StoredSegment> segments = contents.segments();
    if (!after.containsKey(FencedStore.TERM_KEY) && (contents.hasLogs() || !segments.isEmpty())) {
      return "the metadata is missing: it is empty, but "
          + (segments.isEmpty() ? "the WAL has logs" : "the object store has segments");
    }
    if (!contents.hasLogs() && before.keySet().stream().anyMatch(key -> key.endsWith("/state"))) {
      return "the WAL is missing: it is empty, but the metadata has checkpoints of it";
    }
    if (lacksAll) {
      return "the object store is missing or is not the one that the metadata belongs to: it has"
          + " none of its segments";
    }
    byte[] bound = after.get(Tso.ID_KEY);
    // Replicated segments have the ids of another cluster.
    if (bound == null
        || after.keySet().stream().anyMatch(key -> key.startsWith(CatalogKeys.REPLICATION))) {
      return null;
    }
    long nextId = Long.parseLong(new String(bound, StandardCharsets.UTF_8));
    return segments.stream().anyMatch(segment -> segment.id() >= nextId)
        ? "the metadata is older than the object store, which has segments with later ids"
        : null;
  }
}
