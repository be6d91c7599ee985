package io.elanus.engine.log.object;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.engine.log.WalErrors;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.object.LogDirectory.Entry;
import io.elanus.engine.log.object.LogDirectory.Shared;
import io.elanus.engine.log.object.SharedObject.Part;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/// Finds the end of an epoch whose writer has been fenced. It consists of the objects before the
/// first gap, and of the *tail*: the first records of the next object, as far as [SharedObject]s
/// have them without a gap. A gap that a later object knows to be acknowledged is a loss. It stays
/// a part of the log, so that readers fail at it.
///
/// A shared object is deleted once the log's own object or a later manifest has its records. The
/// shared objects are therefore listed first, so that these listings cannot all miss a record. If
/// one disappears after its listing, the search fails and can be repeated.
///
/// An instance serves one search. Its steps run one after another, on the I/O threads.
final class LogEnd {
  private final ObjectLog.Deps deps;
  private final LogDirectory directory;
  private final WalOpenOptions options;
  private final PageMarkers markers;
  private List<String> pages;
  private List<Shared> shared;
  private Manifest former;

  /// The downloaded parts by the key of their object. A repair leaves out the corrupt ones.
  private final Map<String, Part> parts = new ConcurrentHashMap<>();

  /// Lists the shared objects and reads the manifest. Blocks.
  LogEnd(ObjectLog.Deps deps, LogDirectory directory, WalOpenOptions options) {
    this.deps = deps;
    this.directory = directory;
    this.options = options;
    this.markers = new PageMarkers(directory);
    search(options.isRepair() ? List.of(SharedObject.ALL_PAGES) : markers.pages());
    if (!options.isRepair() && !markers.hasAny(former.epoch())) {
      search(List.of(SharedObject.ALL_PAGES));
    }
  }

  private void search(List<String> inPages) {
    pages = inPages;
    shared = directory.listShared(pages);
    former =
        options.isRepair() ? directory.readOrRebuildManifest(shared) : directory.readManifest();
  }

  PageMarkers markers() {
    return markers;
  }

  /// Returns the pages in which the former writers may have left shared objects.
  List<String> pages() {
    return pages;
  }

  Manifest former() {
    return former;
  }

  /// Returns the manifest with which `writer` continues the log. Blocks, and then downloads the
  /// tail in parallel. Fails with DATA_INTEGRITY if the end is lost, unless this is a repair.
  CompletableFuture<Manifest> continueWith(Fence writer) {
    directory.writeTail(former); // Its writer may have crashed before it could.
    shared.forEach(it -> requireManifest(it.object().key(), it.member().epoch()));
    List<Shared> current =
        shared.stream().filter(it -> it.member().epoch() == former.epoch()).toList();
    MessageId highWater =
        current.isEmpty()
            ? options.highWater()
            : max(options.highWater(), acknowledgedBefore(current.getLast()));
    long known = LogObject.sequenceOf(former.last());
    long from = Math.max(known + 1, LogObject.sequenceOf(highWater));
    MessageId complete = findLastComplete(from);
    long next = Math.max(from, LogObject.sequenceOf(complete) + 1);
    List<Shared> ofTail = current.stream().filter(it -> it.member().sequence() == next).toList();
    return deps.inParallel(ofTail, this::download)
        .thenApply(_ -> {
          List<ByteBuffer> tail = assemble(ofTail, /* acrossGaps= */ false);
          MessageId last = tail.isEmpty() ? complete : LogObject.idOf(next, tail.size() - 1);
          if (ofTail.stream().allMatch(this::isReadable) && !highWater.isAfter(last)) {
            return former.continuedBy(writer, last, next, tail);
          }
          if (!options.isRepair()) {
            throw ofTail.isEmpty()
                ? WalErrors.endsBeforeHighWater(directory.pchannel(), last.value(), highWater)
                : LogDirectory.damaged(
                    "in %s with the records of %s from index %d on"
                        .formatted(
                            SharedObject.directoryOf(directory.pchannel()),
                            directory.keyOf(next, former.epoch()),
                            tail.size()),
                    "is missing");
          }
          return ofTail.isEmpty()
              ? former.continuedBy(writer, highWater, next, List.of())
              : continueAcrossGaps(writer, ofTail, next, highWater);
        });
  }

  /// Keeps all readable parts of the object `sequence`, and marks the other records as lost.
  private Manifest continueAcrossGaps(
      Fence writer, List<Shared> ofTail, long sequence, MessageId highWater) {
    List<ByteBuffer> tail = assemble(ofTail, /* acrossGaps= */ true);
    if (!isReadable(ofTail.getLast())
        || highWater.isAfter(LogObject.idOf(sequence, tail.size() - 1))) {
      tail.add(LogObject.lostRecord());
    }
    MessageId last = max(highWater, LogObject.idOf(sequence, tail.size() - 1));
    return former.continuedBy(writer, last, sequence, tail);
  }

  private boolean isReadable(Shared it) {
    return parts.containsKey(it.object().key());
  }

  private static MessageId max(MessageId a, MessageId b) {
    return Collections.max(List.of(a, b));
  }

  private void requireManifest(String key, long epoch) {
    if (epoch > former.epoch()) {
      throw LogDirectory.damaged(key, "has no manifest");
    }
  }

  private MessageId acknowledgedBefore(Shared newest) {
    String own = directory.keyOf(newest.member().sequence(), former.epoch());
    if (directory.objects().exists(own)) {
      return acknowledgedBeforeObsolete(newest);
    }
    download(newest);
    Part part = parts.get(newest.object().key());
    // An unreadable part may have been acknowledged, and all before it too.
    return part == null
        ? LogObject.idOf(newest.member().sequence(), LogObject.MAX_RECORDS - 1)
        : part.acknowledged();
  }

  /// The log's own object has the records of this part, so its loss is harmless. But only the part
  /// knows how much of an earlier object, whose upload was slower, had been acknowledged.
  private MessageId acknowledgedBeforeObsolete(Shared it) {
    try {
      return it.object().decode(it.member(), directory.get(it.object().key())).acknowledged();
    } catch (DbException e) {
      if (e.code() != ErrorCode.DATA_INTEGRITY) {
        throw e;
      }
      return MessageId.NONE;
    }
  }

  private void download(Shared it) {
    if (isReadable(it)) {
      return;
    }
    byte[] content = directory.get(it.object().key());
    try {
      parts.put(it.object().key(), it.object().decode(it.member(), content));
    } catch (DbException e) {
      rethrowUnlessRepaired(e);
    }
  }

  private void rethrowUnlessRepaired(DbException e) {
    if (e.code() != ErrorCode.DATA_INTEGRITY || !options.isRepair()) {
      throw e;
    }
  }

  private List<ByteBuffer> assemble(List<Shared> ofTail, boolean acrossGaps) {
    List<ByteBuffer> tail = new ArrayList<>();
    for (Shared it : ofTail) {
      Part part = parts.get(it.object().key());
      if (part != null && (acrossGaps || part.firstIndex() == tail.size())) {
        tail.addAll(Collections.nCopies(part.firstIndex() - tail.size(), LogObject.lostRecord()));
        tail.addAll(part.records());
      }
    }
    return tail;
  }

  /// Returns the last record of the objects before the first gap from the object `from` on, or that
  /// of the manifest if there are none.
  private MessageId findLastComplete(long from) {
    NavigableSet<Long> found = new TreeSet<>();
    long reach = from + ObjectLog.MAX_UPLOADS;
    for (long page = from / LogDirectory.PAGE; page <= reach / LogDirectory.PAGE; page++) {
      for (Entry entry : directory.listPage(page)) {
        requireManifest(entry.key(), entry.epoch());
        if (entry.epoch() == former.epoch() && entry.sequence() >= from) {
          found.add(entry.sequence());
          reach = entry.sequence() + ObjectLog.MAX_UPLOADS;
        }
      }
    }
    if (found.isEmpty()) {
      return former.last();
    }
    LogObject newest = read(found.last());
    // An unreadable object may have been acknowledged, and all before it too.
    long end = Math.max(from - 1, newest == null ? found.last() : newest.acknowledged());
    while (found.contains(end + 1)) {
      end++;
    }
    if (end <= LogObject.sequenceOf(former.last())) {
      return former.last();
    }
    LogObject object = end == found.last() ? newest : read(end);
    return object == null ? LogObject.idOf(end, 0) : object.records().getLast().id();
  }

  /// Returns null if a repair finds the object missing or corrupt.
  private @Nullable LogObject read(long sequence) {
    try {
      return directory.read(sequence, former.epoch());
    } catch (DbException e) {
      rethrowUnlessRepaired(e);
      return null;
    }
  }
}
