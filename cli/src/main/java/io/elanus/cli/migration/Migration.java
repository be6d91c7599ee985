package io.elanus.cli.migration;

import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.cli.ServerModels;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.InitialSchema;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.client.RowScanner;
import io.elanus.cli.terminal.Terminal;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.MigrationLock;
import io.elanus.wire.meta.RowSecurity;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.proto.milvus.IndexDescription;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Migrates one collection, in any number of passes and a last one.
///
/// The target is in one of three states, which it keeps in its properties, so that a command can
/// continue from any machine:
///
/// - *Locked*: it has a [MigrationLock] from its creation on, and so holds only what passes have
///   written. Each command takes the lock over, which stops an earlier one.
/// - *Unlocked*: somebody has removed the lock, or a command was interrupted after [#unlock].
///   Either side may have been written since, so only a comparison can finish it.
/// - *Finished*: a last pass has verified and unlocked it and all other collections of its command.
///
/// Only a locked target is ever changed, or replaced by a new copy if it cannot follow a change of
/// its source's definition. Of its aliases, only those that the migration has created are dropped.
///
/// Not thread-safe.
final class Migration implements AutoCloseable {
  /// The usual time of the checks and the handover, which only the last pass has.
  private static final Duration LAST_PASS_OVERHEAD = Duration.ofSeconds(1);

  /// The options of the command.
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
  /// @param aliases those that a handover may have created; each is saved just before it does
  /// @param outcome null until the migration is finished
  record State(
      long sourceId,
      Map<String, String> digests,
      TimeField.@Nullable Latest latest,
      long sourceRows,
      @Nullable List<String> aliases,
      @Nullable Outcome outcome) {
    static @Nullable State of(CollectionDefinition copy) {
      String json = copy.properties().get(CollectionDefinition.MIGRATION_STATE);
      return json == null
          ? null
          : WireJson.read(json.getBytes(StandardCharsets.UTF_8), State.class);
    }

    String encode() {
      return new String(WireJson.write(this), StandardCharsets.UTF_8);
    }

    boolean hasCreated(String alias) {
      return aliases != null && aliases.contains(alias);
    }
  }

  /// The number of `rows` that a pass has compared, `trusted` of them only by their `timeField`.
  record Outcome(long rows, long trusted, @Nullable String timeField) {}

  /// The result of a pass.
  ///
  /// @param lastPass how long the last pass will take, without writing what changes until then
  /// @param isSkipped whether an earlier command has finished the migration
  record Result(
      Outcome outcome, long written, long deleted, Duration lastPass, boolean isSkipped) {}

  private final RemoteCollection source;
  private final RemoteCollection target;
  private final RemoteCollection unlockedTarget;
  private final Terminal terminal;
  private final Options options;
  private final CollectionDefinition definition;
  private final List<String> unindexed;
  private final RowScanner originals;
  private final SourcePartitions partitions;
  private final long sourceId;
  private final String holder = Long.toHexString(new SecureRandom().nextLong());
  private final KeySpool sample;
  private long sourceRows;
  private long sealedRows;

  /// The filter for the rows that are later than all those of the last pass, if that is known.
  private @Nullable String laterRows;

  /// Null until the last pass has succeeded.
  private @Nullable Outcome verified;

  /// The value of [State#latest] that was saved last.
  private TimeField.@Nullable Latest savedLatest;

  private boolean isReadOnly;
  private boolean wasUnlocked;

  Migration(RemoteCollection source, RemoteCollection target, Terminal terminal, Options options) {
    this.source = source;
    this.target = target.lockedBy(holder);
    this.unlockedTarget = target;
    this.terminal = terminal;
    this.options = options;
    CollectionDefinition described = source.describe();
    this.unindexed = unindexedVectors(described);
    this.definition = loadable(described);
    this.partitions = new SourcePartitions(source, definition, terminal, options.isFinal());
    this.originals = new RowScanner(source, definition);
    this.sourceId = definition.description().getCollectionID();
    this.sample = new KeySpool();
  }

  private static List<String> unindexedVectors(CollectionDefinition described) {
    return described.schema().vectorFields().stream()
        .map(FieldSchema::name)
        .filter(name ->
            described.indexes().stream().noneMatch(index -> index.getFieldName().equals(name)))
        .toList();
  }

  /// Adds the indexes that a load needs. A source stays loaded when it gets another vector field.
  private static CollectionDefinition loadable(CollectionDefinition described) {
    List<IndexDescription> indexes = new ArrayList<>(described.indexes());
    for (String field : unindexedVectors(described)) {
      indexes.add(IndexDescription.newBuilder().setFieldName(field).setIndexName(field).build());
    }
    return new CollectionDefinition(described.description(), indexes, described.partitions());
  }

  /// Runs a pass unless the migration is finished, or throws [CommandException].
  Result run() {
    definition.checkComplete();
    dropIfLeftOver(target.name());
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
      wasUnlocked = true;
      if (options.isFinal()) {
        return verify();
      }
      throw new CommandException(
          "the target has lost its property %s, so applications may have written to it; to copy it again, drop or rename it, or compare it with --final"
              .formatted(MigrationLock.PROPERTY));
    }
    checkSameCollection(source, definition);
    originals.reopen(); // Fails before the target is changed.
    TimeField timeField = findTimeField();
    if (state == null || earlierHolder == null) {
      create(target);
      save(/* latest= */ null);
    } else {
      takeOver(earlierHolder, state);
    }
    for (String field : unindexed) {
      terminal.note(
          "warning: the field %s of %s has no index; its copy gets an AUTOINDEX, so that it can be loaded"
              .formatted(field, source));
    }
    if (PropertyKeys.ttlMs(definition.properties()) > 0) {
      terminal.note("warning: the time to live of the rows starts again in " + target);
    }
    new RemotePolicies(source)
        .copyTo(new RemotePolicies(target), RowSecurity.of(definition.properties()).isEnabled());
    dropExtraPartitions();
    target.createParts(definition, terminal::note);
    target.load(terminal);
    return options.isFinal()
        ? runLastPass(timeField, savedLatest)
        : runPass(timeField, savedLatest);
  }

  /// Returns whether [#run] has found the target unlocked, but not finished.
  boolean wasUnlocked() {
    return wasUnlocked;
  }

  /// Runs a last pass that only compares, for a target that has no lock.
  Result verify() {
    isReadOnly = true;
    CollectionDefinition existing = target.describe();
    if (new DefinitionFollower(definition, stateOf(existing).digests()).hasChanges()
        || !existing.scanUnits().equals(definition.scanUnits())) {
      throw diverged("its definition");
    }
    checkSameCollection(source, definition);
    originals.reopen();
    return runLastPass(/* timeField= */ null, /* earlier= */ null);
  }

  static CommandException diverged(String part) {
    return new CommandException(
        "the copy differs from the source in %s, and is left alone because applications may have written to it; to copy it again, drop or rename it, or omit it by naming the others with --collection"
            .formatted(part));
  }

  /// Takes the lock, undoes a handover that has failed, and updates the definition.
  private void takeOver(String earlierHolder, State state) {
    // In the name of the earlier holder, which fails if the lock has changed since it was read.
    target.lockedBy(earlierHolder).setProperties(Map.of(MigrationLock.PROPERTY, holder));
    CollectionDefinition copy = target.describe();
    copy.description().getAliasesList().forEach(this::dropIfLeftOver);
    List<String> quotas =
        copy.quotaKeys().stream()
            .filter(key -> state.digests().containsKey("property " + key))
            .toList();
    if (!quotas.isEmpty()) {
      target.dropProperties(quotas);
    }
    DefinitionFollower follower = new DefinitionFollower(definition, state.digests());
    TimeField.Latest latest = follower.changesRows() ? null : state.latest();
    if (follower.hasChanges()) {
      save(follower.pendingDigests(), latest, /* aliases= */ null);
    }
    follower.follow(target).ifPresentOrElse(reason -> copyAnew(copy, reason), () -> save(latest));
  }

  /// Replaces `copy` by an empty one. That is atomic, and keeps its grants and others' aliases.
  private void copyAnew(CollectionDefinition copy, String reason) {
    terminal.note(
        "copying all %s of %s anew, because %s"
            .formatted(Terminal.count(originals.countRows("", ""), "row"), source, reason));
    RemoteCollection successor =
        target.sibling("elanus_migration_" + copy.description().getCollectionID());
    // A command may have been interrupted between the next two steps.
    String itsHolder =
        successor.exists() ? successor.describe().properties().get(MigrationLock.PROPERTY) : null;
    if (itsHolder != null) {
      successor.lockedBy(itsHolder).drop();
    }
    if (RowSecurity.of(copy.properties()).isEnabled()) {
      // The successor would inherit these, although a policy may name a field that it lacks.
      new RemotePolicies(target).dropPolicies();
      target.resetProperties(Set.copyOf(RowSecurity.KEYS), definition);
    }
    create(successor);
    try {
      target
          .client()
          .rest("collections/replace", target.request().put("successorName", successor.name()));
    } catch (CommandException e) {
      if (e.isResponse()) {
        successor.drop();
      }
      throw e;
    }
    save(/* latest= */ null);
  }

  /// Drops the alias `name` if a failed handover has left it on any locked copy. The source may
  /// have moved it, or have dropped the collection that had it.
  private void dropIfLeftOver(String name) {
    RemoteCollection named = target.sibling(name);
    CollectionDefinition copy = named.exists() ? named.describe() : null;
    State state = copy == null ? null : State.of(copy);
    if (copy != null
        && state != null
        && state.hasCreated(name)
        && copy.description().getAliasesList().contains(name)
        && copy.properties().containsKey(MigrationLock.PROPERTY)) {
      target.client().rest("aliases/drop", named.request().put("aliasName", name));
    }
  }

  /// Fails if the source was noticeably written after a last pass.
  void confirm() {
    originals.reopen();
    if (hasChanged(sourceRows, originals.countRows("", ""))) {
      throw stillWritten("its row count has changed after its pass");
    }
    try (MigrationPass pass = newPass()) {
      checkNotReplaced();
      if (pass.sampleHasChanged()) {
        throw stillWritten("rows have changed after its pass");
      }
    }
    checkSameDefinition();
  }

  /// Creates the aliases and sets the quotas after a last pass. The target keeps its lock, so later
  /// passes can still follow if this fails for any collection.
  void prepare() {
    List<String> wanted = definition.description().getAliasesList();
    List<String> present = target.describe().description().getAliasesList();
    List<String> missing = wanted.stream().filter(alias -> !present.contains(alias)).toList();
    createAliases(missing);
    for (String alias : present) {
      if (!wanted.contains(alias)) {
        terminal.note(
            "warning: %s keeps its alias %s, which the source lacks".formatted(target, alias));
      }
    }
    (isReadOnly ? unlockedTarget : target).resetProperties(definition.quotaKeys(), definition);
    Map<String, String> properties = definition.properties();
    for (String key : definition.quotaKeys()) {
      if (!key.contains(".min.") && properties.getOrDefault(key, "").matches("0+(\\.0*)?")) {
        terminal.note(
            "warning: %s is 0, which denies requests to %s on the target too; drop that property before you switch"
                .formatted(key, target));
      }
    }
  }

  /// The next pass drops the saved aliases, so they must not include one that was refused or never
  /// tried. The user may point an alias of that name at the copy meanwhile.
  private void createAliases(List<String> aliases) {
    for (int created = 0; created < aliases.size(); created++) {
      String alias = aliases.get(created);
      dropIfLeftOver(alias);
      saveAliases(aliases.subList(0, created + 1));
      try {
        target.client().rest("aliases/create", target.request().put("aliasName", alias));
      } catch (CommandException e) {
        if (e.isResponse()) {
          saveAliases(aliases.subList(0, created));
        }
        throw e;
      }
    }
  }

  private void saveAliases(List<String> aliases) {
    if (!isReadOnly) {
      save(DefinitionFollower.digests(definition), savedLatest, aliases);
    }
  }

  /// Lets applications write, after [#prepare].
  void unlock() {
    if (!isReadOnly) {
      target.dropProperties(List.of(MigrationLock.PROPERTY));
    }
  }

  /// Makes later commands skip the collection, once all collections are unlocked.
  void finish() {
    unlockedTarget.setProperties(
        Map.of(CollectionDefinition.MIGRATION_STATE, encode(definition, verified)));
  }

  @Override
  public void close() {
    sample.close();
  }

  private void create(RemoteCollection copy) {
    new ServerModels(target.client(), terminal, /* isDryRun= */ false)
        .installFor(definition.schema());
    // The server would choose its default if the source has none, which there allows duplicates.
    String onConflict = definition.properties().get(WritePolicy.ON_CONFLICT);
    // If the command is interrupted before the schema is complete, the next one follows the rest.
    var initial = definition.description().toBuilder();
    initial.setSchema(InitialSchema.of(initial.getSchema()).schema());
    CollectionDefinition created =
        new CollectionDefinition(initial.build(), definition.indexes(), definition.partitions());
    copy.create(
        definition.withoutProperties(definition.quotaKeys()),
        Map.of(
            WritePolicy.ON_CONFLICT,
            Objects.requireNonNullElse(onConflict, "allow"),
            CollectionDefinition.MIGRATION_STATE,
            encode(created, /* outcome= */ null),
            MigrationLock.PROPERTY,
            holder));
    if (onConflict == null) {
      copy.dropProperties(List.of(WritePolicy.ON_CONFLICT));
    }
  }

  private MigrationPass newPass() {
    return new MigrationPass(
        originals, partitions, target, definition, terminal, sample, isReadOnly);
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
            : timeField.findLatest(originals, definition.schema().primaryKey().name(), partitions);
    Duration scanOfTimes = since(begin);
    try (MigrationPass pass = newPass()) {
      compare(pass, counted, timeField, earlier);
      originals.reopen();
      pass.deleteExtras(/* isFinal= */ false);
      Duration elapsed = since(begin);
      MigrationPass.Counts counts = pass.counts();
      if (counted > counts.rows()
          && !options.mergesDuplicates()
          && !partitions.hasSkipped()
          && counted == originals.countRows("", "")) {
        terminal.note("warning: " + source + ": " + duplicates(counted, counts.rows()));
      }
      save(partitions.hasSkipped() ? earlier : latest);
      target.buildIndexes(terminal);
      // The writes have hidden reads of the source, which the last pass needs nevertheless.
      Duration lastPass =
          renewsRows()
              ? elapsed
              : Collections.max(List.of(elapsed.minus(counts.writing()), counts.reading()));
      if (timeField != null) {
        // It scans the times of both sides, and the keys of the target for restoreOrder.
        lastPass = scanOfTimes.multipliedBy(definition.partitions().size() < 2 ? 2 : 3);
      }
      return result(counts, timeField, lastPass.plus(LAST_PASS_OVERHEAD));
    }
  }

  private Result runLastPass(@Nullable TimeField timeField, TimeField.@Nullable Latest earlier) {
    sealedRows = originals.countSealedRows();
    long before = originals.countRows("", "");
    try (MigrationPass pass = newPass()) {
      compare(pass, before, timeField, earlier);
      long rows = pass.counts().rows();
      originals.reopen();
      String latest = pass.latestTime();
      laterRows = timeField == null || latest == null ? null : timeField.after(latest);
      checkCounts(pass, before);
      if (pass.sampleHasChanged()) {
        throw stillWritten(
            timeField == null || pass.counts().trusted() == 0
                ? "rows have changed since they were compared"
                : "rows differ although their %s is the same (unless each write changes that field, omit --time-field)"
                    .formatted(timeField.name()));
      }
      pass.deleteExtras(/* isFinal= */ true);
      long stored = target.count("");
      if (stored > rows || (stored < rows && !definition.hasTimeToLive())) {
        throw new CommandException(
            "verification failed: the copy has %d rows, and the source %d; if that persists, drop the collection on the target and run the command again"
                .formatted(stored, rows));
      }
      restoreOrder(stored);
      checkSameDefinition();
      Result result = result(pass.counts(), timeField, Duration.ZERO);
      verified = result.outcome();
      return result;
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
      pass.compareRows(total, options.isFinal() && !isReadOnly && renewsRows());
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

  /// Drops the partitions that the source no longer has. That must precede the creation of new
  /// ones, because their number is limited.
  private void dropExtraPartitions() {
    if (definition.partitions().isEmpty()) {
      return;
    }
    for (String partition : target.partitions()) {
      if (!definition.partitions().contains(partition)) {
        terminal.note(
            "dropping the partition %s of %s, like its source".formatted(partition, target));
        target.dropPartition(partition);
      }
    }
  }

  /// Fails unless the source's counts are as they were `before` the pass, and as its scan found.
  private void checkCounts(MigrationPass pass, long before) {
    long rows = pass.counts().rows();
    sourceRows = originals.countRows("", "");
    if (hasChanged(before, sourceRows)) {
      throw stillWritten("its row count has changed from %d to %d".formatted(before, sourceRows));
    }
    if (!definition.hasTimeToLive() && rows > before) {
      throw stillWritten("rows were replaced during the pass");
    }
    checkNotReplaced();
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

  /// Fails if the source has fewer sealed rows than at the previous count, or a later time.
  private void checkNotReplaced() {
    long earlier = sealedRows;
    sealedRows = originals.countSealedRows();
    if (sealedRows < earlier && !definition.hasTimeToLive()) {
      throw stillWritten("rows were replaced during the pass");
    }
    if (laterRows != null && originals.countRows("", laterRows) > 0) {
      throw stillWritten("its latest " + options.timeField() + " has advanced");
    }
  }

  private static String duplicates(long counted, long rows) {
    return "the source counts %d rows, but returned %d distinct keys; if rows share a key, --merge-duplicates keeps one of each"
        .formatted(counted, rows);
  }

  private void checkSameDefinition() {
    CollectionDefinition current = loadable(source.describe());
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
          "the source had %d rows when it was migrated, but now counts %d; the copy lacks those changes and is left alone, because applications may have written to it; to copy it again, rename it on the target"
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
    State state = State.of(existing);
    if (state == null) {
      throw new CommandException(
          "the target has another collection of that name; drop or rename it");
    }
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
    if (isReadOnly
        || definition.partitions().size() < 2
        || new RowScanner(target, definition).keysOnly().countKeys("", "") >= stored) {
      return;
    }
    String key = definition.schema().primaryKey().name();
    RowScanner.Sink<RuntimeException> rewrite =
        (partition, page) ->
            page.forEachBatch(batch -> {
              target.delete(partition, batch.keyFilter(key));
              target.insert(partition, batch.columns(), batch.rows());
            });
    originals.scan(definition.scanUnits(), "", /* onlyShared= */ true, rewrite);
  }

  private Duration since(long nanos) {
    return Duration.ofNanos(terminal.clock().nanoTime() - nanos);
  }

  private void save(TimeField.@Nullable Latest latest) {
    save(DefinitionFollower.digests(definition), latest, /* aliases= */ null);
  }

  private void save(
      Map<String, String> digests,
      TimeField.@Nullable Latest latest,
      @Nullable List<String> aliases) {
    State state = new State(sourceId, digests, latest, sourceRows, aliases, /* outcome= */ null);
    target.setProperties(Map.of(CollectionDefinition.MIGRATION_STATE, state.encode()));
    savedLatest = latest;
  }

  /// Returns the state of a new copy or, with an `outcome`, of a finished one.
  private String encode(CollectionDefinition copied, @Nullable Outcome outcome) {
    Map<String, String> digests = DefinitionFollower.digests(copied);
    return new State(
            sourceId, digests, /* latest= */ null, sourceRows, /* aliases= */ null, outcome)
        .encode();
  }
}
