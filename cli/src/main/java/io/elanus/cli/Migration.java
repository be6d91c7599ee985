package io.elanus.cli;

import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.Deadline;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.Page;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.client.RowScanner;
import io.elanus.cli.terminal.Progress;
import io.elanus.cli.terminal.Terminal;
import io.elanus.wire.codec.WireJson;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Copies one collection and verifies the copy.
///
/// Rows are copied partition by partition in the order of their keys. The position is saved in a
/// property of the target, so the copy resumes from any machine. Rows beyond it are replaced,
/// because an insert may or may not have been applied when the command was killed.
///
/// Not thread-safe.
final class Migration {

  private static final Duration CHECKPOINT_INTERVAL = Duration.ofSeconds(1);

  /// The progress of a migration.
  ///
  /// @param sourceId the id of the source collection
  /// @param partition the partition that is being copied, or null before the first
  /// @param after the last key that was copied from it, or null
  /// @param rows the number of rows up to that key
  /// @param sourceRows the source's row count when the copy was verified, or null before
  /// @param verified whether the migration is complete, after which the target is never changed
  /// @param run chosen at random by the command that continues the migration
  record Checkpoint(
      long sourceId,
      @Nullable String partition,
      @Nullable String after,
      long rows,
      @Nullable Long sourceRows,
      boolean verified,
      long run) {}

  /// The number of verified rows, and whether an earlier run has verified them.
  record Result(long rows, boolean isSkipped) {}

  private final RemoteCollection source;
  private final RemoteCollection target;
  private final Terminal terminal;
  private final CollectionDefinition definition;
  private final long sourceId;
  private final long run = new SecureRandom().nextLong();

  Migration(RemoteCollection source, RemoteCollection target, Terminal terminal) {
    this.source = source;
    this.target = target;
    this.terminal = terminal;
    this.definition = source.describe();
    this.sourceId = definition.description().getCollectionID();
  }

  /// Copies the collection unless that is done, or throws [CommandException].
  ///
  /// @param deletesExtraRows whether a collection with a time to live may lose rows that were not
  ///   copied from the source
  Result run(boolean mergesDuplicates, boolean deletesExtraRows) {
    Checkpoint start = target.exists() ? readCheckpoint() : null;
    if (start != null && start.verified()) {
      checkUnchanged(Objects.requireNonNullElse(start.sourceRows(), start.rows()));
      return new Result(start.rows(), /* isSkipped= */ true);
    }
    if (start != null) {
      store(
          unverified(start.partition(), start.after(), start.rows())); // Stops an earlier command.
    }
    if (!source.isLoaded()) {
      throw new CommandException(
          "it is not loaded on the source; load it there and run the command again");
    }
    new RowScanner(source, definition).open(); // Fails before the target is changed.
    if (start == null) {
      start = unverified(/* partition= */ null, /* after= */ null, /* rows= */ 0);
      Map<String, String> properties = new TreeMap<>(definition.copyProperties());
      properties.put(CollectionDefinition.CHECKPOINT_PROPERTY, encode(start));
      new ServerModels(target.client(), terminal, /* isDryRun= */ false)
          .installFor(definition.schema());
      target.create(definition, properties);
      if (PropertyKeys.ttlMs(definition.properties()) > 0) {
        terminal.note("warning: the time to live of the rows starts again in " + target);
      }
    } else {
      terminal.note("resuming " + target + " after " + Terminal.count(start.rows(), "row"));
    }
    target.createParts(definition, terminal::note);
    long total = source.count("");
    long copied = copy(start, total);
    target.load(terminal);
    restoreOrder();
    checkNotTakenOver();
    if (definition.hasTimeToLive() && !deletesExtraRows) {
      checkNoExtraRows(copied);
    }
    long rows = new Verification(source, target, definition, terminal).run(total);
    new RowScanner(source, definition).open(); // A job may have begun meanwhile.
    long counted = source.count("");
    if (counted > rows && mergesDuplicates) {
      terminal.note(
          "%s counts %d rows, of which its queries return %d".formatted(source, counted, rows));
    } else if (counted > rows || (counted < rows && !definition.hasTimeToLive())) {
      throw new CommandException(
          "the source counts %d rows, but has %d distinct keys; if rows share a key, --merge-duplicates keeps one of each"
              .formatted(counted, rows));
    }
    for (String alias : definition.description().getAliasesList()) {
      target.client().rest("aliases/create", target.request().put("aliasName", alias));
    }
    target.resetProperties(definition.copyProperties().keySet(), definition);
    save(
        new Checkpoint(
            sourceId,
            /* partition= */ null,
            /* after= */ null,
            rows,
            counted,
            /* verified= */ true,
            run));
    return new Result(rows, /* isSkipped= */ false);
  }

  /// The verification takes every row that the source lacks for an expired one, and deletes it.
  private void checkNoExtraRows(long copied) {
    long extra = target.count("") - copied;
    if (extra > 0) {
      throw new CommandException(
          "the target has %s that an application has added, or that expired on the source during an interruption; --delete-extra-rows deletes them"
              .formatted(Terminal.count(extra, "row")));
    }
  }

  /// Fails if a later command has resumed the migration, whose result further writes would damage.
  private void checkNotTakenOver() {
    if (readCheckpoint().run() != run) {
      throw new CommandException("another command has taken over its migration");
    }
  }

  /// Fails if the source's row count shows that it was written after the migration.
  private void checkUnchanged(long migrated) {
    long counted = source.isLoaded() ? source.count("") : migrated;
    if (counted > migrated || (counted < migrated && !definition.hasTimeToLive())) {
      throw new CommandException(
          "the source had %d rows when it was migrated, but now counts %d; to copy it again, drop the collection on the target"
              .formatted(migrated, counted));
    }
  }

  private Checkpoint readCheckpoint() {
    CollectionDefinition existing = target.describe();
    if (existing.description().getCollectionID() == sourceId) {
      throw new CommandException(
          "--from and --uri name the same server, a replica or a restored backup of it; to copy from a backup, first rename or drop the collection and its aliases on the target");
    }
    String json = existing.properties().get(CollectionDefinition.CHECKPOINT_PROPERTY);
    Checkpoint checkpoint =
        json == null
            ? null
            : WireJson.read(json.getBytes(StandardCharsets.UTF_8), Checkpoint.class);
    if (checkpoint == null || checkpoint.sourceId() != sourceId) {
      throw new CommandException(
          "the target has another collection of that name; drop or rename it");
    }
    return checkpoint;
  }

  /// Returns the number of rows that all runs have copied.
  private long copy(Checkpoint start, long total) {
    RowScanner scanner = new RowScanner(source, definition);
    String resumed = start.partition();
    if (resumed != null) {
      target.load(terminal); // For deleteEarlierCopies.
    }
    long rows = start.rows();
    try (Progress progress =
        new Progress(
            terminal, "copying " + source, "rows", rows, (double) rows / Math.max(1, total))) {
      for (String partition : definition.scanUnits()) {
        if (resumed != null && partition.compareTo(resumed) < 0) {
          continue;
        }
        String after = partition.equals(resumed) ? start.after() : null;
        // The first page is preceded by a checkpoint, so only one partition has rows beyond it.
        Deadline nextSave = Deadline.after(terminal.clock(), Duration.ZERO);
        for (Page page = scanner.next(partition, after, "");
            page != null;
            page = scanner.next(partition, after, "")) {
          if (nextSave.hasPassed(terminal.clock())) {
            save(unverified(partition, after, rows));
            nextSave = Deadline.after(terminal.clock(), CHECKPOINT_INTERVAL);
          }
          checkNotTakenOver();
          if (partition.equals(resumed)) {
            deleteEarlierCopies(partition, page);
          }
          target.insert(partition, page.columns(), page.rows());
          after = page.lastKey();
          rows += page.rows();
          progress.update(rows, total);
        }
        if (after != null) {
          save(unverified(partition, after, rows));
        }
      }
    }
    return rows;
  }

  /// Deletes only the keys of the source, because an application may have written others since.
  private void deleteEarlierCopies(String partition, Page page) {
    String filter = page.keyFilter(definition.schema().primaryKey().name());
    if (target.count(filter) > 0) {
      target.delete(partition, filter);
    }
  }

  /// Writes the rows that a key has in several partitions again, oldest first. An upsert would
  /// generate new keys or apply the version rule; a resumed run restores what was only deleted.
  private void restoreOrder() {
    String key = definition.schema().primaryKey().name();
    RowScanner.Sink<RuntimeException> rewrite =
        (partition, page) -> {
          checkNotTakenOver();
          target.delete(partition, page.keyFilter(key));
          target.insert(partition, page.columns(), page.rows());
        };
    new RowScanner(source, definition)
        .open()
        .scan(definition.scanUnits(), "", /* onlyShared= */ true, rewrite);
  }

  private Checkpoint unverified(@Nullable String partition, @Nullable String after, long rows) {
    return new Checkpoint(
        sourceId, partition, after, rows, /* sourceRows= */ null, /* verified= */ false, run);
  }

  private void save(Checkpoint checkpoint) {
    checkNotTakenOver();
    store(checkpoint);
  }

  private void store(Checkpoint checkpoint) {
    target.setProperties(Map.of(CollectionDefinition.CHECKPOINT_PROPERTY, encode(checkpoint)));
  }

  private static String encode(Checkpoint checkpoint) {
    return new String(WireJson.write(checkpoint), StandardCharsets.UTF_8);
  }
}
