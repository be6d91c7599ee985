package io.elanus.engine.log.object;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.engine.log.WalRecord;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/// The objects of one log. Keys have fixed-width numbers, so they sort by sequence number, and a
/// *page* of 1,000 sequence numbers has a common prefix that one request lists. In a bucket with
/// versioning or soft delete, a listing steps over all deleted objects with its prefix, so only a
/// repair lists all records.
///
/// Thread-safe. Methods that access the store block.
record LogDirectory(ObjectStore objects, PChannel pchannel) {
  static final int PAGE = 1000;

  /// The sequence numbers whose packs, about 3,200, have a common prefix.
  private static final int PACK_PAGE = 100 * PAGE;

  /// How far before the objects that it must delete a sweep looks for uploads that arrived late.
  private static final int SWEEP_OVERLAP = 100;

  private static final Pattern KEY =
      Pattern.compile("(records|manifests|packs)/(\\d{15})-(\\d{15})(?:-(\\d{15}))?$");

  /// Precedes the term in the key of an empty object. It is among the manifests, so that the
  /// listing which renews an [EpochLease] finds it.
  private static final String LOWEST_TERM = "manifests/lowest-term-";

  /// The bounds that a writer must satisfy.
  ///
  /// @param latestEpoch the highest epoch that has a manifest, or 0
  /// @param lowestTerm see [#setLowestTerm]
  record Owners(long latestEpoch, long lowestTerm) {}

  /// A listed object, which is valid only if the manifest has its epoch at its sequence number.
  ///
  /// @param sequence for a manifest, the start of the log; for a pack, its last object
  /// @param first the first object of a pack, and otherwise `sequence`
  record Entry(String key, boolean isManifest, long first, long sequence, long epoch, long bytes) {}

  /// A shared object, and its member that belongs to this log.
  record Shared(SharedObject object, SharedObject.Member member) {}

  String root() {
    return ObjectKeys.WAL + "/" + pchannel.name() + "/";
  }

  static String digits(long number) {
    return String.format(Locale.ROOT, "%015d", number);
  }

  String keyOf(long sequence, long epoch) {
    return root() + "records/" + digits(sequence) + "-" + digits(epoch);
  }

  private List<Entry> list(String prefix) {
    return entriesOf(objects.list(root() + prefix));
  }

  private static List<Entry> entriesOf(List<ObjectStat> listed) {
    List<Entry> entries = new ArrayList<>();
    for (ObjectStat object : listed) {
      Matcher key = KEY.matcher(object.key());
      if (key.find()) {
        boolean isManifest = key.group(1).equals("manifests");
        long sequence = Long.parseLong(key.group(isManifest ? 3 : 2));
        long epoch = Long.parseLong(key.group(isManifest ? 2 : 3));
        long first = key.group(4) == null ? sequence : Long.parseLong(key.group(4));
        entries.add(
            new Entry(object.key(), isManifest, first, sequence, epoch, object.sizeBytes()));
      }
    }
    return entries;
  }

  List<Entry> listPage(long page) {
    return list("records/" + digits(page).substring(3));
  }

  /// Returns the packs that end between two sequence numbers, and some others.
  private Stream<Entry> listPacks(long from, long to) {
    return LongStream.rangeClosed(from / PACK_PAGE, to / PACK_PAGE)
        .boxed()
        .flatMap(page -> list("packs/" + digits(page).substring(5)).stream());
  }

  /// Returns the shared objects in `pages` with a part of this log. Those of an epoch are in upload
  /// order if the pages ascend.
  List<Shared> listShared(List<String> pages) {
    return pages.stream()
        .flatMap(page -> SharedObject.list(objects, pchannel, page).stream())
        .flatMap(object -> object.members().stream().map(member -> new Shared(object, member)))
        .filter(it -> it.member.pchannel().equals(pchannel))
        .toList();
  }

  /// Throws DATA_INTEGRITY if the object is missing or corrupt.
  LogObject read(long sequence, long epoch) {
    return read(keyOf(sequence, epoch), sequence);
  }

  private LogObject read(String key, long sequence) {
    return LogObject.decode(key, sequence, get(key));
  }

  /// Throws DATA_INTEGRITY if the object is missing.
  byte[] get(String key) {
    try {
      return objects.get(key);
    } catch (DbException e) {
      throw e.code() == ErrorCode.IO_KEY_NOT_FOUND ? damaged(key, "is missing").causedBy(e) : e;
    }
  }

  /// Returns the first record that follows [lost][LogObject#isLost] ones from `position` on in the
  /// same object, or nothing if there is none or the object is missing or corrupt.
  Optional<MessageId> findAfterLost(MessageId position, long epoch) {
    try {
      return read(LogObject.sequenceOf(position), epoch).records().stream()
          .dropWhile(record -> position.isAfter(record.id()) || !LogObject.isLost(record))
          .dropWhile(LogObject::isLost)
          .map(WalRecord::id)
          .findFirst();
    } catch (DbException e) {
      if (e.code() != ErrorCode.DATA_INTEGRITY) {
        throw e;
      }
      return Optional.empty();
    }
  }

  String keyOf(Pack pack) {
    return packKey(pack.first(), pack.last(), pack.epoch());
  }

  private String packKey(long first, long last, long epoch) {
    return root() + "packs/" + digits(last) + "-" + digits(epoch) + "-" + digits(first);
  }

  /// Returns the packs that belong to the log of a new writer's `manifest`.
  List<Pack> listPacks(Manifest manifest) {
    return listPacks(manifest.start(), LogObject.sequenceOf(manifest.last()))
        .filter(entry -> entry.sequence >= manifest.start())
        .filter(entry -> entry.epoch == manifest.epochOf(entry.sequence))
        .map(entry -> new Pack(entry.first, entry.sequence, entry.epoch, entry.bytes))
        .toList();
  }

  /// Stores a pack of `records`, which must be all those of consecutive objects.
  Pack writePack(long epoch, List<WalRecord> records) {
    TreeMap<Long, List<ByteBuffer>> bySequence = new TreeMap<>();
    for (WalRecord record : records) {
      bySequence
          .computeIfAbsent(LogObject.sequenceOf(record.id()), _ -> new ArrayList<>())
          .add(record.view());
    }
    long first = bySequence.firstKey();
    long last = bySequence.lastKey();
    Invariant.check(last - first + 1 == bySequence.size(), "a gap from %s to %s", first, last);
    String key = packKey(first, last, epoch);
    List<ByteBuffer> members =
        bySequence.values().stream()
            .map(member -> ByteBuffer.wrap(LogObject.encode(key, /* acknowledged= */ -1, member)))
            .toList();
    byte[] content = LogObject.encode(key, /* acknowledged= */ -1, members);
    objects.put(key, content);
    return new Pack(first, last, epoch, content.length);
  }

  /// Returns the records of all objects in `pack`. Throws DATA_INTEGRITY if it is missing or
  /// corrupt.
  List<WalRecord> read(Pack pack) {
    String key = keyOf(pack);
    List<WalRecord> records = new ArrayList<>();
    long sequence = pack.first();
    for (WalRecord member : read(key, sequence).records()) {
      records.addAll(LogObject.decode(key, sequence++, member.payload()).records());
    }
    return records;
  }

  void delete(Pack pack) {
    objects.delete(keyOf(pack));
  }

  /// Returns the manifest with the highest epoch, and of those the one with the highest start.
  Manifest readManifest() {
    List<Entry> manifests = list("manifests/");
    return manifests.isEmpty()
        ? Manifest.NONE
        : Manifest.decode(read(manifests.getLast().key, 0).records());
  }

  /// Takes one request.
  Owners readOwners() {
    String prefix = root() + LOWEST_TERM;
    List<ObjectStat> listed = objects.list(root() + "manifests/");
    return new Owners(
        entriesOf(listed).stream().mapToLong(Entry::epoch).max().orElse(0),
        listed.stream()
            .filter(object -> object.key().startsWith(prefix))
            .mapToLong(object -> Long.parseLong(object.key().substring(prefix.length())))
            .max()
            .orElse(0));
  }

  /// Excludes the writers of lower terms, or none if `term` is 0.
  void setLowestTerm(long term) {
    String key = root() + LOWEST_TERM + digits(term);
    if (term > 0) {
      objects.put(key, new byte[0]);
    }
    objects.list(root() + LOWEST_TERM).stream()
        .map(ObjectStat::key)
        .filter(other -> !other.equals(key))
        .forEach(objects::delete);
  }

  /// Like [#readManifest], but derives a missing or corrupt manifest from the keys of the records
  /// and of the `shared` objects.
  Manifest readOrRebuildManifest(List<Shared> shared) {
    try {
      Manifest stored = readManifest();
      if (stored.epoch() > 0) {
        return stored;
      }
    } catch (DbException e) {
      if (e.code() != ErrorCode.DATA_INTEGRITY) {
        throw e;
      }
    }
    // An epoch begins at its first object. Later objects of earlier epochs were never acknowledged.
    NavigableMap<Long, Long> epochs = new TreeMap<>();
    for (Entry entry : list("records/")) {
      if (epochs.isEmpty() || entry.epoch > epochs.lastEntry().getValue()) {
        epochs.put(entry.sequence, entry.epoch);
      }
    }
    // The last epoch may have stored no object of its own yet.
    shared.stream()
        .map(Shared::member)
        .max(Comparator.comparingLong(SharedObject.Member::epoch))
        .filter(member -> epochs.isEmpty() || member.epoch() > epochs.lastEntry().getValue())
        .ifPresent(member -> epochs.put(member.sequence(), member.epoch()));
    if (epochs.isEmpty()) {
      epochs.put(0L, 0L);
    }
    MessageId known =
        epochs.lastKey() == 0 ? MessageId.NONE : LogObject.idOf(epochs.lastKey() - 1, 0);
    return new Manifest(epochs.firstKey(), known, epochs, /* term= */ 0, List.of());
  }

  void write(Manifest manifest) {
    String key = root() + "manifests/" + digits(manifest.epoch()) + "-" + digits(manifest.start());
    objects.put(key, LogObject.encode(key, /* acknowledged= */ -1, manifest.encode()));
  }

  /// Stores the tail that `manifest` has taken over as an object, if there is one.
  void writeTail(Manifest manifest) {
    if (!manifest.tail().isEmpty()) {
      long sequence = manifest.epochs().lastKey();
      String key = keyOf(sequence, manifest.epoch());
      objects.put(key, LogObject.encode(key, sequence - 1, manifest.tail()));
    }
  }

  /// Returns the objects that a confirmed manifest makes obsolete. The search begins at the start
  /// of the oldest manifest, so the caller must delete the manifests last.
  List<Entry> findObsolete(Manifest manifest) {
    List<Entry> entries = list("manifests/");
    long oldest = entries.stream().mapToLong(Entry::sequence).min().orElse(manifest.start());
    long from = Math.max(0, oldest - SWEEP_OVERLAP);
    LongStream pages = LongStream.rangeClosed(from / PAGE, manifest.start() / PAGE);
    if (entries.stream().anyMatch(entry -> entry.epoch < manifest.epoch())) {
      // The former writer may have stored objects beyond the end of its epoch.
      long end = manifest.epochs().lastKey();
      pages =
          LongStream.concat(pages, LongStream.of(end / PAGE, (end + ObjectLog.MAX_UPLOADS) / PAGE));
    }
    listPacks(from, manifest.start()).forEach(entries::add);
    pages.distinct().forEach(page -> entries.addAll(listPage(page)));
    return entries.stream()
        .filter(entry ->
            (entry.epoch <= manifest.epoch() && entry.sequence < manifest.start())
                || (entry.epoch < manifest.epoch()
                    && (entry.isManifest || entry.epoch != manifest.epochOf(entry.sequence))))
        .toList();
  }

  static DbException damaged(String key, String problem) {
    return DbException.withMessageSuffix(
        ErrorCode.DATA_INTEGRITY,
        "the WAL object %s %s; bring it back, or run 'elanus repair'".formatted(key, problem));
  }
}
