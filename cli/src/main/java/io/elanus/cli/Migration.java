package io.elanus.cli;

import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.client.RowScanner;
import io.elanus.cli.terminal.Terminal;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.MigrationLock;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Migrates one collection, in any number of passes and a last one.
///
/// The target is in one of three states, which it keeps in its properties, so that a command can
/// continue from any machine:
///
/// - *Locked*: it has a [MigrationLock] from its creation on, and so holds only what passes have
///   written. Each command takes the lock over, which stops an earlier one.
/// - *Finished*: the last pass has verified it, and [#finish] has handed it to the applications.
/// - *Abandoned*: somebody has removed the lock.
///
/// Only a locked target is ever changed.
///
/// Not thread-safe.
final class Migration {
  /// The usual time of the checks and the handover, which only the last pass has.
  private static final Duration LAST_PASS_OVERHEAD = Duration.ofSeconds(1);

  /// What the user has asked for.
  ///
  /// @param isFinal whether this is the last pass, during which the source is not written
  /// @param timeField the field with the time of each row's last change, or null
  record Options(boolean isFinal, boolean mergesDuplicates, @Nullable String timeField) {}

  /// The saved state of a migration.
  ///
  /// @param sourceId the id of the source collection
  /// @param digests describe the source's definition, for [DefinitionFollower]
  /// @param latest the source's latest time before the most recent complete pass, if it is known
  /// @param sourceRows the source's row count in the last pass
  /// @param outcome null until the migration is finished
  record State(
      long sourceId,
      Map<String, String> digests,
      TimeField.@Nullable Latest latest,
      long sourceRows,
      @Nullable Outcome outcome) {}

  /// What a pass has compared: `rows` in all, and `trusted` of them only by their `timeField`.
  record Outcome(long rows, long trusted, @Nullable String timeField) {}

  /// The result of a pass.
  ///
  /// @param lastPass how long the last pass will take, without writing what changes until then
  /// @param isSkipped whether an earlier command has finished the migration
  record Result(
      Outcome outcome, long written, long deleted, Duration lastPass, boolean isSkipped) {}

  private final RemoteCollection source;
  private final RemoteCollection target;
  private final Terminal terminal;
  private final Options options;
  private final CollectionDefinition definition;
  private final RowScanner originals;
  private final long sourceId;
  private final String holder = Long.toHexString(new SecureRandom().nextLong());
  private long sourceRows;

  Migration(RemoteCollection source, RemoteCollection target, Terminal terminal, Options options) {
    this.source = source;
    this.target = target.lockedBy(holder);
    this.terminal = terminal;
    this.options = options;
    this.definition = source.describe();
    this.originals = new RowScanner(source, definition);
    this.sourceId = definition.description().getCollectionID();
  }

  /// Runs a pass unless the migration is finished, or throws [CommandException].
  Result run() {
    CollectionDefinition existing = target.exists() ? target.describe() : null;
    State state = existing == null ? null : stateOf(existing);
    String earlierHolder =
        existing == null ? null : existing.properties().get(MigrationLock.PROPERTY);
    if (state != null && state.outcome() != null && earlierHolder == null) {
      checkUnchanged(state.sourceRows());
      return new Result(
          state.outcome(),
          /* written= */ 0,
          /* deleted= */ 0,
          Duration.ZERO,
          /* isSkipped= */ true);
    }
    if (state != null && earlierHolder == null) {
      throw new CommandException(
          "the target has lost its property %s, so applications may have written to it; to copy it again, drop or rename it"
              .formatted(MigrationLock.PROPERTY));
    }
    checkSameCollection(source, definition);
    originals.reopen(); // Fails before the target is changed.
    TimeField timeField = findTimeField();
    TimeField.Latest earlier = null;
    if (state == null || earlierHolder == null) {
      create();
    } else {
      earlier = takeOver(earlierHolder, state);
    }
    if (PropertyKeys.ttlMs(definition.properties()) > 0) {
      terminal.note("warning: the time to live of the rows starts again in " + target);
    }
    target.createParts(definition, terminal::note);
    target.load(terminal);
    return options.isFinal() ? runLastPass(timeField, earlier) : runPass(timeField, earlier);
  }

  /// Takes the lock and updates the definition. Returns [State#latest] if it is still valid.
  private TimeField.@Nullable Latest takeOver(String earlierHolder, State state) {
    // In the name of the earlier holder, which fails if the lock has changed since it was read.
    target.lockedBy(earlierHolder).setProperties(Map.of(MigrationLock.PROPERTY, holder));
    boolean fieldsChanged = new DefinitionFollower(target, definition).follow(state.digests());
    TimeField.Latest latest = fieldsChanged ? null : state.latest();
    target.setProperties(propertiesOfCopy(latest));
    return latest;
  }

  /// Fails if the source's row count has changed since a [#run] that was the last pass.
  void confirm() {
    long counted = source.count("");
    if (hasChanged(sourceRows, counted)) {
      throw stillWritten("its row count has changed after its pass");
    }
  }

  /// Hands the target to the applications, after a [#run] that was the last pass.
  void finish(Result result) {
    for (String alias : definition.description().getAliasesList()) {
      target.client().rest("aliases/create", target.request().put("aliasName", alias));
    }
    target.resetProperties(definition.copyProperties().keySet(), definition);
    save(/* latest= */ null, result.outcome());
    target.dropProperties(List.of(MigrationLock.PROPERTY));
  }

  private void create() {
    new ServerModels(target.client(), terminal, /* isDryRun= */ false)
        .installFor(definition.schema());
    target.create(definition, propertiesOfCopy(/* latest= */ null));
  }

  private Map<String, String> propertiesOfCopy(TimeField.@Nullable Latest latest) {
    Map<String, String> properties = new TreeMap<>(definition.copyProperties());
    properties.put(CollectionDefinition.MIGRATION_STATE, encode(latest, /* outcome= */ null));
    properties.put(MigrationLock.PROPERTY, holder);
    return properties;
  }

  private @Nullable TimeField findTimeField() {
    String name = options.timeField();
    FieldSchema field = name == null ? null : definition.schema().field(name);
    if (name != null && field == null) {
      terminal.note("%s has no field %s, so all its values are compared".formatted(source, name));
    }
    return field == null ? null : TimeField.of(field);
  }

  private Result runPass(@Nullable TimeField timeField, TimeField.@Nullable Latest earlier) {
    long begin = terminal.clock().nanoTime();
    long counted = originals.countRows("", "");
    TimeField.Latest latest =
        timeField == null
            ? earlier
            : timeField.findLatest(originals, definition.schema().primaryKey().name());
    Duration scanOfTimes = since(begin);
    try (MigrationPass pass = new MigrationPass(source, originals, target, definition, terminal)) {
      compare(pass, counted, timeField, earlier);
      originals.reopen();
      removeExtras(pass);
      Duration elapsed = since(begin);
      MigrationPass.Counts counts = pass.counts();
      if (counted > counts.rows()
          && !options.mergesDuplicates()
          && counted == originals.countRows("", "")) {
        terminal.note("warning: " + source + ": " + duplicates(counted, counts.rows()));
      }
      save(latest, /* outcome= */ null);
      target.buildIndexes(terminal);
      Duration lastPass = renewsRows() ? elapsed : elapsed.minus(counts.writing());
      if (timeField != null) {
        // It scans the times of both sides, and the keys of the target for restoreOrder.
        lastPass = scanOfTimes.multipliedBy(definition.partitions().size() < 2 ? 2 : 3);
      }
      return result(counts, timeField, lastPass.plus(LAST_PASS_OVERHEAD));
    }
  }

  private Result runLastPass(@Nullable TimeField timeField, TimeField.@Nullable Latest earlier) {
    long sealed = originals.countSealedRows();
    long before = originals.countRows("", "");
    try (MigrationPass pass = new MigrationPass(source, originals, target, definition, terminal)) {
      compare(pass, before, timeField, earlier);
      long rows = pass.counts().rows();
      originals.reopen();
      checkCounts(pass, before, sealed);
      if (timeField != null && pass.hasLaterTime(timeField)) {
        throw stillWritten("its latest " + timeField.name() + " has advanced");
      }
      if (pass.sampleHasChanged()) {
        throw stillWritten(
            timeField == null || pass.counts().trusted() == 0
                ? "rows have changed since they were compared"
                : "rows differ although their %s is the same (unless each write changes that field, omit --time-field)"
                    .formatted(timeField.name()));
      }
      removeExtras(pass);
      long stored = target.count("");
      if (stored > rows || (stored < rows && !definition.hasTimeToLive())) {
        throw new CommandException(
            "verification failed: the copy has %d rows, and the source %d; if that persists, drop the collection on the target and run the command again"
                .formatted(stored, rows));
      }
      restoreOrder(stored);
      checkSameDefinition();
      return result(pass.counts(), timeField, Duration.ZERO);
    }
  }

  /// Equal times prove too little unless the latest one before the previous pass is known.
  private void compare(
      MigrationPass pass,
      long total,
      @Nullable TimeField timeField,
      TimeField.@Nullable Latest earlier) {
    if (timeField != null && earlier != null && earlier.field().equals(timeField.name())) {
      pass.compareTimes(total, timeField, earlier);
    } else {
      pass.compareRows(total, options.isFinal() && renewsRows());
    }
  }

  /// Returns whether the last pass must write every row. An upsert that changes no value renews the
  /// time to live of a row, so an older copy would expire too early. A time field would show it.
  private boolean renewsRows() {
    String time = options.timeField();
    return PropertyKeys.ttlMs(definition.properties()) > 0
        && (time == null || definition.schema().field(time) == null);
  }

  private static Result result(
      MigrationPass.Counts counts, @Nullable TimeField timeField, Duration lastPass) {
    String reliedOn = timeField == null || counts.trusted() == 0 ? null : timeField.name();
    return new Result(
        new Outcome(counts.rows(), counts.trusted(), reliedOn),
        counts.written(),
        counts.deleted(),
        lastPass,
        /* isSkipped= */ false);
  }

  /// Deletes the rows and partitions that the source no longer has.
  private void removeExtras(MigrationPass pass) {
    pass.deleteExtras(options.isFinal());
    if (definition.partitions().isEmpty()) {
      return;
    }
    List<String> current = source.partitions();
    for (String partition : target.partitions()) {
      if (!definition.partitions().contains(partition) && !current.contains(partition)) {
        terminal.note(
            "dropping the partition %s of %s, like its source".formatted(partition, target));
        target.dropPartition(partition);
      }
    }
  }

  /// Fails unless the source's counts are as they were `before` the pass, and as its scan found.
  private void checkCounts(MigrationPass pass, long before, long sealedBefore) {
    long rows = pass.counts().rows();
    sourceRows = originals.countRows("", "");
    if (hasChanged(before, sourceRows)) {
      throw stillWritten("its row count has changed from %d to %d".formatted(before, sourceRows));
    }
    if (!definition.hasTimeToLive()
        && (rows > before || originals.countSealedRows() < sealedBefore)) {
      throw stillWritten("rows were replaced during the pass");
    }
    if (sourceRows > rows && pass.hasEndedEarly()) {
      throw new CommandException(
          "the source has returned only %d of its %d rows; run the command again"
              .formatted(rows, sourceRows));
    }
    if (sourceRows > rows && !options.mergesDuplicates()) {
      throw new CommandException(duplicates(sourceRows, rows));
    }
    if (sourceRows > rows) {
      terminal.note(
          "%s counts %d rows, of which its queries return %d".formatted(source, sourceRows, rows));
    }
  }

  private static String duplicates(long counted, long rows) {
    return "the source counts %d rows, but returned %d distinct keys; if rows share a key, --merge-duplicates keeps one of each"
        .formatted(counted, rows);
  }

  private void checkSameDefinition() {
    CollectionDefinition current = source.describe();
    if (!DefinitionFollower.digests(current).equals(DefinitionFollower.digests(definition))
        || !current.scanUnits().equals(definition.scanUnits())
        || !Set.copyOf(current.description().getAliasesList())
            .equals(Set.copyOf(definition.description().getAliasesList()))) {
      throw stillWritten("its definition has changed during the pass");
    }
  }

  /// Fails unless `source` is still the collection of `definition`, and is loaded.
  static void checkSameCollection(RemoteCollection source, CollectionDefinition definition) {
    if (!source.isLoaded()) {
      throw new CommandException(
          "it is not loaded on the source; load it there and run the command again");
    }
    if (source.describe().description().getCollectionID()
        != definition.description().getCollectionID()) {
      throw new CommandException("it was replaced on the source while it was read");
    }
  }

  static CommandException stillWritten(String evidence) {
    return new CommandException(
        "the source is still being written: %s; stop its writers and run the command again"
            .formatted(evidence));
  }

  /// Fails if the source's row count shows that it was written after the migration.
  private void checkUnchanged(long migrated) {
    long counted = source.isLoaded() ? source.count("") : migrated;
    if (hasChanged(migrated, counted)) {
      throw new CommandException(
          "the source had %d rows when it was migrated, but now counts %d; to copy it again, drop the collection on the target"
              .formatted(migrated, counted));
    }
  }

  /// Returns whether two row counts differ by more than expiry can explain.
  private boolean hasChanged(long earlier, long later) {
    return later > earlier || (later < earlier && !definition.hasTimeToLive());
  }

  private State stateOf(CollectionDefinition existing) {
    if (existing.description().getCollectionID() == sourceId) {
      throw new CommandException(
          "--from and --uri name the same server, a replica or a restored backup of it; to copy from a backup, first rename or drop the collection and its aliases on the target");
    }
    String json = existing.properties().get(CollectionDefinition.MIGRATION_STATE);
    if (json == null) {
      throw new CommandException(
          "the target has another collection of that name; drop or rename it");
    }
    State state = WireJson.read(json.getBytes(StandardCharsets.UTF_8), State.class);
    if (state.sourceId() != sourceId) {
      throw new CommandException(
          "the target is a copy of another collection of that name, which the source may have dropped since; drop or rename the copy");
    }
    return state;
  }

  /// Writes the rows that a key has in several partitions again, oldest first, because a query of
  /// those partitions returns the newest. The target has one row per key and partition, so it tells
  /// whether there are any without another read of the source.
  private void restoreOrder(long stored) {
    if (definition.partitions().size() < 2
        || new RowScanner(target, definition).keysOnly().countKeys("", "") >= stored) {
      return;
    }
    String key = definition.schema().primaryKey().name();
    RowScanner.Sink<RuntimeException> rewrite =
        (partition, page) -> {
          target.delete(partition, page.keyFilter(key));
          target.insert(partition, page.columns(), page.rows());
        };
    originals.scan(definition.scanUnits(), "", /* onlyShared= */ true, rewrite);
  }

  private Duration since(long nanos) {
    return Duration.ofNanos(terminal.clock().nanoTime() - nanos);
  }

  private void save(TimeField.@Nullable Latest latest, @Nullable Outcome outcome) {
    target.setProperties(Map.of(CollectionDefinition.MIGRATION_STATE, encode(latest, outcome)));
  }

  private String encode(TimeField.@Nullable Latest latest, @Nullable Outcome outcome) {
    State state =
        new State(sourceId, DefinitionFollower.digests(definition), latest, sourceRows, outcome);
    return new String(WireJson.write(state), StandardCharsets.UTF_8);
  }
}
