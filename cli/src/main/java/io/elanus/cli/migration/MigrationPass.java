package io.elanus.cli.migration;

import io.elanus.base.column.Column;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.loop.Threads;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.Page;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.client.RowScanner;
import io.elanus.cli.terminal.Progress;
import io.elanus.cli.terminal.Terminal;
import io.elanus.common.ingest.JsonText;
import java.time.Duration;
import java.util.BitSet;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Makes the rows of a target equal to those of its source, by a merge join on the primary key in
/// each partition. It holds a few pages in memory, and depends on no earlier pass having completed.
///
/// A row that differs is written and read back. A row that only the target has is deleted in a
/// separate step, so that a failed or incomplete read of the source deletes nothing.
///
/// Not thread-safe.
final class MigrationPass implements AutoCloseable {
  /// The size of each of the two samples of [#sampleHasChanged].
  private static final int SAMPLE_KEYS = 1024;

  /// If at most one in this many rows of a page differ, they are read again later, together with
  /// those of other pages, which saves the requests of many small writes.
  private static final int MAX_DEFERRED_PART = 32;

  /// The counters of a pass.
  ///
  /// @param rows the rows that the source returned
  /// @param trusted those of them that were compared only by their time
  /// @param writing the time that was spent on writes
  /// @param reading the time that was spent on reading ahead in the source, also during writes
  record Counts(
      long rows, long trusted, long written, long deleted, Duration writing, Duration reading) {}

  /// Tells whether a row of one page equals a row of another.
  private interface RowEquality {
    boolean test(int row, int copyRow);
  }

  private final RemoteCollection source;
  private final RemoteCollection target;
  private final CollectionDefinition definition;
  private final CollectionSchema schema;
  private final Terminal terminal;
  private final String key;
  private final RowScanner originals;
  private final SourcePartitions partitions;
  private final RowScanner copies;
  private final RowScanner newCopies;
  private final Threads threads =
      new SystemThreads("migrate", (_, fault) -> fault.printStackTrace());
  private final KeySpool suspects = new KeySpool();
  private final KeySpool extras = new KeySpool();
  private final KeySpool sample;
  private final boolean isReadOnly;
  private final AtomicLong readingNanos = new AtomicLong();

  /// The last key that the source has returned, by partition.
  private final Map<String, String> lastKeys = new HashMap<>();

  private long rows;
  private long trusted;
  private long written;
  private long deleted;
  private long writingNanos;
  private @Nullable String latestTime;
  private boolean hasHiddenKeys;

  /// Creates a pass that reads the source with `originals`. The caller reopens that scanner after
  /// the comparison, so that the later steps see what has been written meanwhile.
  ///
  /// @param sample receives the keys for [#sampleHasChanged], and outlives the pass
  /// @param isReadOnly whether a row that differs is an error instead of being written or deleted
  MigrationPass(
      RowScanner originals,
      SourcePartitions partitions,
      RemoteCollection target,
      CollectionDefinition definition,
      Terminal terminal,
      KeySpool sample,
      boolean isReadOnly) {
    this.sample = sample;
    this.isReadOnly = isReadOnly;
    this.source = partitions.source();
    this.target = target;
    this.definition = definition;
    this.terminal = terminal;
    this.schema = definition.schema();
    this.key = schema.primaryKey().name();
    this.originals = originals;
    this.partitions = partitions;
    this.copies = new RowScanner(target, definition);
    this.newCopies = new RowScanner(target, definition);
  }

  Counts counts() {
    return new Counts(
        rows,
        trusted,
        written,
        deleted,
        Duration.ofNanos(writingNanos),
        Duration.ofNanos(readingNanos.get()));
  }

  /// Reads all values of about `total` rows, and writes the rows that differ.
  ///
  /// @param rewritesAll whether to write the equal rows too
  void compareRows(long total, boolean rewritesAll) {
    try (Progress progress = new Progress(terminal, "migrating " + source, "rows")) {
      partitions.forEach(partition ->
          join(
              new Join(originals, copies, partition, /* filter= */ ""),
              rewritesAll ? (_, _) -> (_, _) -> false : this::sameValues,
              (page, stale) -> {
                count(partition, page);
                if (stale.cardinality() * MAX_DEFERRED_PART > page.rows()) {
                  write(partition, page.take(stale));
                } else {
                  stale.stream().forEach(row -> suspects.add(partition, page.key(row)));
                }
                progress.update(rows, total);
              },
              extra -> extras.add(partition, extra)));
    }
    compareSuspects();
  }

  /// Like [#compareRows], but reads only the keys and times of the rows whose time proves them
  /// unchanged.
  void compareTimes(long total, TimeField field, TimeField.Latest earlier) {
    List<String> fields = List.of(key, field.name());
    RowScanner times = originals.select(fields);
    RowScanner copiedTimes = copies.select(fields);
    try (Progress progress = new Progress(terminal, "comparing the times of " + source, "rows")) {
      partitions.forEach(partition ->
          join(
              new Join(times, copiedTimes, partition, /* filter= */ ""),
              (page, copy) -> sameTimes(page, copy, field, earlier),
              (page, stale) -> {
                count(partition, page);
                noteLatest(page, field);
                stale.stream().forEach(row -> suspects.add(partition, page.key(row)));
                trusted += page.rows() - stale.cardinality();
                progress.update(rows, total);
              },
              extra -> extras.add(partition, extra)));
    }
    compareSuspects();
  }

  private void compareSuspects() {
    long total = suspects.size();
    try (Progress progress = new Progress(terminal, "updating " + target, "rows")) {
      suspects.drain((partition, keys) -> {
        partitions.read(
            partition,
            () ->
                join(
                    new Join(originals, copies, partition, Page.keyFilter(key, keys)),
                    this::sameValues,
                    (page, stale) -> write(partition, page.take(stale)),
                    extra -> extras.add(partition, extra)));
        progress.update(total - suspects.size(), total);
      });
    }
  }

  /// Deletes the rows that only the target has, after asking the source for each of them again.
  ///
  /// @param isFinal whether a row that the source now returns is an error. Otherwise it may have
  ///   been inserted again, and is left to the next pass.
  void deleteExtras(boolean isFinal) {
    RowScanner current = originals.keysOnly();
    try (KeySpool confirmed = new KeySpool()) {
      extras.drain((partition, keys) ->
          partitions.read(
              partition,
              () -> {
                String filter = Page.keyFilter(key, keys);
                long present = originals.countRows(partition, filter);
                if (present > 0 && isFinal) {
                  throw Migration.stillWritten("it has rows that its scan did not return");
                }
                Set<String> absent = new LinkedHashSet<>(keys);
                if (present > 0) {
                  current.refresh();
                  forEachKey(current, partition, /* after= */ null, filter, absent::remove);
                }
                // The scan may be cut short again, so the count must account for what it returned.
                if (keys.size() - absent.size() >= present) {
                  absent.forEach(each -> confirmed.add(partition, each));
                }
              }));
      Migration.checkSameCollection(source, definition);
      confirmed.drain((partition, keys) -> {
        checkWritable(keys.getFirst());
        target.delete(partition, Page.keyFilter(key, keys));
        deleted += keys.size();
      });
    }
  }

  /// Reads a sample of the rows again, and returns whether one differs from its copy. It consists
  /// of the rows that were read first, which have had the most time to change, and of rows that had
  /// changed before, which are the most likely to change again.
  boolean sampleHasChanged() {
    AtomicBoolean hasChanged = new AtomicBoolean();
    copies.refresh();
    sample.forEach((partition, keys) ->
        join(
            new Join(originals, copies, partition, Page.keyFilter(key, keys)),
            this::sameValues,
            (_, stale) -> hasChanged.compareAndSet(false, !stale.isEmpty()),
            _ -> hasChanged.compareAndSet(false, !definition.hasTimeToLive())));
    return hasChanged.get();
  }

  /// Returns whether a partition of the source has rows beyond those that its scan returned.
  boolean hasEndedEarly() {
    return definition.scanUnits().stream()
        .anyMatch(each -> originals.countRows(each, originals.keysAfter(lastKeys.get(each))) > 0);
  }

  /// Returns the latest time that [#compareTimes] has read.
  @Nullable String latestTime() {
    return latestTime;
  }

  /// The two sides of a join, and the rows that it covers.
  private record Join(RowScanner originals, RowScanner copies, String partition, String filter) {}

  /// Passes each page of originals to `onPage`, with its rows that have no equal copy, and the key
  /// of each copy without an original to `onExtra`. Neither may use the scanner of the originals,
  /// which reads the next page meanwhile.
  private void join(
      Join join,
      BiFunction<Page, Page, RowEquality> equality,
      BiConsumer<Page, BitSet> onPage,
      Consumer<String> onExtra) {
    String after = null;
    Page page = join.originals().next(join.partition(), after, join.filter());
    while (page != null) {
      String last = page.lastKey();
      CompletableFuture<Optional<Page>> next =
          Futures.submit(
              threads.blocking("source"),
              () -> {
                long start = terminal.clock().nanoTime();
                Page following = join.originals().next(join.partition(), last, join.filter());
                readingNanos.addAndGet(terminal.clock().nanoTime() - start);
                return Optional.ofNullable(following);
              });
      onPage.accept(page, match(join, page, after, equality, onExtra));
      after = last;
      try {
        page = next.join().orElse(null);
      } catch (CompletionException e) {
        throw e.getCause() instanceof RuntimeException cause ? cause : e;
      }
    }
    forEachKey(join.copies().keysOnly(), join.partition(), after, join.filter(), onExtra);
  }

  private static void forEachKey(
      RowScanner keys,
      String partition,
      @Nullable String after,
      String filter,
      Consumer<String> action) {
    for (Page page = keys.next(partition, after, filter);
        page != null;
        page = keys.next(partition, page.lastKey(), filter)) {
      IntStream.range(0, page.rows()).mapToObj(page::key).forEach(action);
    }
  }

  /// Reads the copies above the key `after` up to the last key of `page`, and returns the rows of
  /// the page that have no equal copy.
  private BitSet match(
      Join join,
      Page page,
      @Nullable String after,
      BiFunction<Page, Page, RowEquality> equality,
      Consumer<String> onExtra) {
    int[] order = page.keyOrder();
    for (int i = 1; i < order.length; i++) {
      if (page.compareKeys(order[i - 1], page, order[i]) == 0) {
        throw new CommandException("the source returned the key " + page.key(order[i]) + " twice");
      }
    }
    BitSet stale = new BitSet();
    stale.set(0, page.rows());
    String last = page.key(order[order.length - 1]);
    String range = key + " <= " + last + (join.filter().isEmpty() ? "" : " and " + join.filter());
    int next = 0;
    for (String position = after; !last.equals(position); ) {
      Page copy = join.copies().next(join.partition(), position, range);
      if (copy == null) {
        break;
      }
      RowEquality isEqual = equality.apply(page, copy);
      for (int copyRow : copy.keyOrder()) {
        // The range ends with the last key of the page, so this stays within it.
        while (page.compareKeys(order[next], copy, copyRow) < 0) {
          next++;
        }
        if (page.compareKeys(order[next], copy, copyRow) > 0) {
          onExtra.accept(copy.key(copyRow));
        } else if (isEqual.test(order[next], copyRow)) {
          stale.clear(order[next]);
        }
      }
      position = copy.lastKey();
    }
    return stale;
  }

  private RowEquality sameValues(Page page, Page copy) {
    return new RowComparator(schema, page, copy)::isEqual;
  }

  private RowEquality sameTimes(Page page, Page copy, TimeField field, TimeField.Latest earlier) {
    Column times = page.column(field.name());
    RowEquality isEqual = sameValues(page, copy);
    return (row, copyRow) ->
        isEqual.test(row, copyRow) && !field.isAmbiguous(field.at(times, row), earlier);
  }

  private void noteLatest(Page page, TimeField field) {
    Column times = page.column(field.name());
    for (int row = 0; row < page.rows(); row++) {
      String time = field.at(times, row);
      if (time != null && (latestTime == null || field.compare(time, latestTime) > 0)) {
        latestTime = time;
      }
    }
  }

  private void count(String partition, Page page) {
    addToSample(partition, page, rows);
    rows += page.rows();
    lastKeys.put(partition, page.lastKey());
  }

  private void addToSample(String partition, Page page, long earlierRows) {
    for (int row = 0; row < page.rows() && earlierRows + row < SAMPLE_KEYS; row++) {
      sample.add(partition, page.key(row));
    }
  }

  private void write(String partition, Page page) {
    if (page.rows() > 0) {
      page.forEachBatch(batch -> replace(partition, batch));
    }
  }

  /// Replaces rows and verifies the result. An upsert would generate new keys or apply the version
  /// rule. If the command is killed between the two requests, the next pass finds the rows missing.
  private void replace(String partition, Page page) {
    checkWritable(page.key(0));
    String keys = page.keyFilter(key);
    long start = terminal.clock().nanoTime();
    if (copies.countRows(partition, keys) > 0) {
      target.delete(partition, keys);
    }
    target.insert(partition, page.columns(), page.rows());
    writingNanos += terminal.clock().nanoTime() - start;
    warnOfHiddenKeys(page);
    addToSample(partition, page, written);
    written += page.rows();

    newCopies.refresh();
    Join readBack = new Join(originals, newCopies, partition, keys);
    BitSet wrong = match(readBack, page, /* after= */ null, this::sameValues, _ -> {});
    if (wrong.isEmpty()) {
      return;
    }
    String wrongKeys = page.take(wrong).keyFilter(key);
    if (!definition.hasTimeToLive() || copies.countRows(partition, wrongKeys) > 0) {
      target.delete(partition, wrongKeys); // A later pass must not trust them for their time.
      throw new CommandException(
          "verification failed: the target does not return the row %s as it was written"
              .formatted(page.key(wrong.nextSetBit(0))));
    }
  }

  private void checkWritable(String differingKey) {
    if (isReadOnly) {
      throw Migration.diverged("the row " + differingKey);
    }
  }

  /// Warns once of written rows that have a dynamic key with the name of a field.
  private void warnOfHiddenKeys(Page page) {
    if (hasHiddenKeys || !page.has(CollectionSchema.DYNAMIC_FIELD)) {
      return;
    }
    Column values = page.column(CollectionSchema.DYNAMIC_FIELD);
    for (int row = 0; row < page.rows() && !hasHiddenKeys; row++) {
      if (!values.isNull(row)
          && JsonText.findDynamicFieldError(values.bytesAt(row), schema) != null) {
        hasHiddenKeys = true;
        terminal.note(
            "warning: rows of %s, such as %s, have a dynamic key with the name of a field; both values are copied, and the field hides the key"
                .formatted(source, page.key(row)));
      }
    }
  }

  @Override
  public void close() {
    threads.close();
    suspects.close();
    extras.close();
  }
}
