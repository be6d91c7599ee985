package io.elanus.common.upgrade;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.column.SegmentStats.StoredFields;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SegmentState;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.zip.CRC32C;
import tools.jackson.databind.node.ObjectNode;

/// Stages the converted objects of a deployment, and computes its [Plan]. It changes no old data.
///
/// Not thread-safe. Methods block.
final class Planner {
  /// The last version whose records and segments differ from those of version 7.
  private static final int LAST_OLD_RECORDS = 4;

  /// The first version with today's kinds of vector indexes.
  private static final int FIRST_KEPT_INDEXES = 3;

  private static final long VECTOR_INDEX_MAGIC = 0x58444956_4E414C45L; // "ELANVIDX"
  private static final String SEGMENT_RECORDS = "segments/seg/";
  private static final String COLLECTIONS = "catalog/collection/";
  private static final String WAL_FENCES = "wal/fence/";
  private static final int WAL_HEADER_BYTES = 16;

  private final Conversion conversion;
  private final ObjectStore objects;
  private final OldIdentity old;
  private final Map<String, byte[]> original;
  private final Map<String, byte[]> entries = new TreeMap<>();
  private final Set<String> obsoleteObjects = new ConcurrentSkipListSet<>();

  /// The fields of the converted segments, by path.
  private final Map<String, StoredFields> storedFields = new ConcurrentHashMap<>();

  /// @param original all metadata entries without a lease
  Planner(Conversion conversion, OldIdentity old, Map<String, byte[]> original) {
    this.conversion = conversion;
    this.objects = conversion.stores().objects().get();
    this.old = old;
    this.original = original;
  }

  Plan run() {
    original.forEach(this::convertEntry);
    List<String> segments =
        objects.list("segments/").stream()
            .map(ObjectStat::key)
            .filter(key -> key.matches("segments/(\\d+/){2}[^/]+" + OldSegment.MANIFEST))
            .map(key -> key.substring(0, key.lastIndexOf('/')))
            .toList();
    Set<String> live = liveSegments();
    Set<String> missing = new HashSet<>(live);
    segments.forEach(missing::remove);
    if (!missing.isEmpty()) {
      throw DbException.withExactMessage(
          ErrorCode.DATA_INTEGRITY, "the segment " + missing.iterator().next() + " is missing");
    }
    if (old.version() <= LAST_OLD_RECORDS) {
      conversion.inParallel(segments, path -> stageSegment(path, live.contains(path)));
      stageWalManifests();
    }
    convertSegmentRecords();
    Map<String, byte[]> puts = new TreeMap<>(entries);
    puts.entrySet().removeIf(each -> Arrays.equals(each.getValue(), original.get(each.getKey())));
    return new Plan(
        newIdentity(segments),
        puts,
        original.keySet().stream().filter(key -> !entries.containsKey(key)).toList(),
        List.copyOf(obsoleteObjects));
  }

  private void convertEntry(String key, byte[] value) {
    try {
      entries.putAll(
          old.version() <= LAST_OLD_RECORDS
              ? OldRecords.convertEntry(key, value, conversion.stores().clusterId())
              : Map.of(key, value));
    } catch (DbException e) {
      throw e.inContext("the metadata entry " + key);
    }
  }

  private List<String> keysUnder(String prefix) {
    return entries.keySet().stream().filter(key -> key.startsWith(prefix)).toList();
  }

  /// Returns the paths of the segments that hold the current rows of a collection.
  private Set<String> liveSegments() {
    record Stored(SegmentMeta meta, List<Long> replacedBy) {}
    Set<String> live = new HashSet<>();
    for (String key : keysUnder(SEGMENT_RECORDS)) {
      Stored record = WireJson.read(entries.getOrDefault(key, new byte[0]), Stored.class);
      SegmentMeta meta = record.meta;
      if (meta.state() == SegmentState.FLUSHED
          && record.replacedBy.isEmpty()
          && meta.stats().rows() > 0
          && entries.containsKey(COLLECTIONS + meta.location().collectionId().value())) {
        live.add(meta.path().replaceFirst("/$", ""));
      }
    }
    return live;
  }

  /// Damage to a live segment fails the conversion, because only the old build could use a copy of
  /// it afterwards. Any other damaged segment may be half deleted, and stays as it is.
  private void stageSegment(String path, boolean isLive) {
    OldSegment segment;
    try {
      segment = OldSegment.read(objects, path);
    } catch (DbException e) {
      if (isLive || !ObjectVerifier.isDamage(e)) {
        throw e;
      }
      return;
    }
    if (segment == null) {
      return;
    }
    String staged = conversion.stagedPrefix() + path;
    if (segment.keepsCompound()) {
      conversion.putVerified(staged + OldSegment.MANIFEST, segment.manifest());
    } else {
      segment.copyTo(staged);
      conversion.stores().verifier().verify(ObjectVerifier.Format.SEGMENT, staged, null);
      obsoleteObjects.addAll(segment.separateObjects());
    }
    storedFields.put(path, segment.storedFields());
  }

  /// The first manifests of a WAL in the object store lack the record with their writer's term. The
  /// term 0 stands for an unknown one.
  private void stageWalManifests() {
    for (String fence : keysUnder(WAL_FENCES)) {
      String log = ObjectKeys.WAL + "/" + fence.substring(WAL_FENCES.length());
      for (ObjectStat object : objects.list(log + "/manifests/")) {
        byte[] stored = objects.get(object.key());
        int records = stored.length - WAL_HEADER_BYTES - Integer.BYTES;
        if (records > 0
            && ByteBuffer.wrap(stored).getInt(WAL_HEADER_BYTES) == records
            && ByteBuffer.wrap(stored).getInt(0) == walChecksum(object.key(), stored)) {
          ByteBuffer out = ByteBuffer.allocate(stored.length + Integer.BYTES + Long.BYTES);
          out.put(stored).putInt(Long.BYTES).putLong(0);
          out.putInt(0, walChecksum(object.key(), out.array()));
          conversion.putVerified(conversion.stagedPrefix() + object.key(), out.array());
        }
      }
    }
  }

  private static int walChecksum(String key, byte[] content) {
    CRC32C crc = new CRC32C();
    crc.update(key.getBytes(StandardCharsets.UTF_8));
    crc.update(content, Integer.BYTES, content.length - Integer.BYTES);
    return (int) crc.getValue();
  }

  /// Keeps only the files of vector indexes, whose rebuild would keep a collection from loading for
  /// long. The other kinds have changed their layout or their keys, and are quick to build.
  private void convertSegmentRecords() {
    Set<String> kept = ConcurrentHashMap.newKeySet();
    conversion.inParallel(
        objects.list("indexes/"),
        file -> (isKeptIndex(file) ? kept : obsoleteObjects).add(file.key()));
    for (String key : keysUnder(SEGMENT_RECORDS)) {
      entries.computeIfPresent(
          key,
          (_, value) ->
              OldJson.convert(
                  value, record -> convertSegment(record.withObjectProperty("meta"), kept)));
    }
  }

  private boolean isKeptIndex(ObjectStat file) {
    return old.version() >= FIRST_KEPT_INDEXES
        && file.sizeBytes() >= Long.BYTES
        && new ByteReader(objects.getRange(file.key(), 0, Long.BYTES)).i64() == VECTOR_INDEX_MAGIC;
  }

  private void convertSegment(ObjectNode meta, Set<String> keptIndexes) {
    meta.withArrayProperty("indexes")
        .removeIf(index -> !keptIndexes.contains(index.path("path").asString()));
    if (old.version() <= LAST_OLD_RECORDS) {
      // Version 5 numbered the structures anew. With 0, a file serves until it has been rebuilt.
      OldJson.objectsAt(meta, "indexes").forEach(index -> index.put("version", 0));
    }
    StoredFields fields = storedFields.get(meta.path("path").asString());
    if (fields != null) {
      // Otherwise no compaction would be planned to remove the values of a dropped field.
      OldJson.defaultTo(meta.withObjectProperty("stats"), "fields", fields);
    }
  }

  /// A build without identities may have run on after losing its metadata. Segments of collections
  /// that it does not know are then held, instead of being collected as garbage.
  private OldIdentity newIdentity(List<String> segments) {
    Set<String> known = new HashSet<>();
    keysUnder(COLLECTIONS).forEach(key -> known.add(key.substring(COLLECTIONS.length())));
    keysUnder(SEGMENT_RECORDS)
        .forEach(key -> known.add(key.split("/", -1)[2].replaceFirst("^0+", "")));
    boolean isFirst = old.generation() == 0;
    boolean mayHaveLostData =
        isFirst && segments.stream().anyMatch(path -> !known.contains(path.split("/", -1)[1]));
    return new OldIdentity(
        isFirst ? conversion.rng().nextLong() : old.id(),
        old.generation() + 1,
        old.generation() + 1,
        old.keepsOrphans() || mayHaveLostData,
        ClusterVersion.CONVERTED_DATA);
  }
}
