package io.elanus.server.repair;

import static java.util.function.Predicate.not;

import io.elanus.base.bytes.Sha256;
import io.elanus.base.error.DbException;
import io.elanus.base.fs.FileDirectory;
import io.elanus.base.fs.LocalDirectory;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.embedded.EmbeddedWal;
import io.elanus.engine.log.embedded.EmbeddedWalOptions;
import io.elanus.engine.log.embedded.LogSalvage;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.TxnSplitter;
import io.elanus.engine.storage.meta.embedded.RocksMetaStore;
import io.elanus.engine.storage.object.LocalObjectStore;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.replication.ProgressStore;
import io.elanus.role.coord.scrub.DataFile;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.server.identity.Reconciliation;
import io.elanus.server.identity.StoreCheck.DataStore;
import io.elanus.server.repair.channel.ShardRepair;
import io.elanus.server.storage.DataDirectory;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.meta.SegmentMeta;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletionException;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Takes the damaged files of an [Inspection] out of service, so that the remaining data can be
/// served. It deletes no file, but moves it to the `.quarantine` directory of its store. An
/// interrupted repair can be repeated.
///
/// Not thread-safe. Methods block.
public final class Repair {
  private static final DateTimeFormatter STAMP =
      DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss.SSS'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);

  /// The consequence of losing deletes.
  public static final String ROWS_RETURN =
      "WARNING: deleted rows may return, and so may the earlier versions of upserted rows.";

  /// Has the consequences of a repair until it is complete. Its first steps change the metadata, so
  /// a repetition could not work them out again.
  private static final String UNFINISHED = ObjectKeys.QUARANTINE + "/unfinished.txt";

  private final Inspection found;
  private final DataDirectory directory;
  private final Threads threads;

  /// The directory of this repair, relative to that of a store.
  private final Path quarantine;

  /// Holds the salvaged logs until the metadata agrees with them.
  private final Path staging;

  private final List<String> consequences = new ArrayList<>();
  private final Txn.Builder changes = Txn.builder();

  /// The earlier values of the keys that [#changes] affects.
  private final Map<String, Object> replaced = new TreeMap<>();

  /// The intact contents of damaged file resources, by key.
  private final Map<String, byte[]> originals = new TreeMap<>();

  /// The states at the ends of the new logs that the checkpoints do not fit.
  private final Map<PChannel, Reconciliation.Replayed> newStates = new TreeMap<>();

  private boolean losesDeletes;

  private Repair(Inspection found, Threads threads) {
    this.found = found;
    this.directory = found.directory;
    this.threads = threads;
    this.quarantine =
        Path.of(
            ObjectKeys.QUARANTINE, STAMP.format(Instant.ofEpochMilli(threads.clock().wallMs())));
    this.staging = directory.wal().resolve(ObjectKeys.QUARANTINE).resolve("staging");
  }

  /// Plans a repair and applies it if `confirm` agrees.
  ///
  /// @param confirm receives one sentence for each loss and each other consequence
  /// @return the file with the report, or nothing if the repair was declined
  /// @throws IOException if the damage cannot be repaired, or the disk fails
  public static Optional<Path> run(Inspection found, Predicate<List<String>> confirm)
      throws IOException {
    boolean hadWal = Files.exists(found.directory.wal());
    try (Threads threads = Inspection.newThreads()) {
      Repair repair = new Repair(found, threads);
      boolean isConfirmed = false;
      try {
        repair.plan();
        isConfirmed = confirm.test(List.copyOf(repair.consequences));
      } finally {
        if (!isConfirmed) {
          repair.discardPlan(hadWal);
        }
      }
      return isConfirmed ? Optional.of(repair.apply()) : Optional.empty();
    } catch (DbException | CompletionException e) {
      throw new IOException(Futures.unwrap(e).getMessage(), e);
    }
  }

  private void discardPlan(boolean hadWal) throws IOException {
    LocalDirectory.deleteTree(staging);
    if (!hadWal) {
      // It would be in the way of an operator who moves the original back.
      Files.deleteIfExists(directory.wal().resolve(ObjectKeys.QUARANTINE));
      Files.deleteIfExists(directory.wal());
    }
  }

  /// Completes the replacement of a log that a crash interrupted after the damaged one was moved
  /// away. Call it before the inspection, which would find that log missing.
  public static void resume(DataDirectory directory) throws IOException {
    Path ready = readyLogs(directory);
    for (Path log : list(ready)) {
      Path target = directory.wal().resolve(ready.relativize(log));
      // A server that failed to start meanwhile has left a directory without records.
      if (list(target).stream().noneMatch(file -> file.toString().endsWith(".wal"))) {
        LocalDirectory.deleteTree(target);
        move(log, target);
      }
    }
    LocalDirectory.deleteTree(ready);
  }

  /// Returns whether a repair was interrupted. If so, [#run] it again even if nothing is damaged.
  public static boolean isUnfinished(DataDirectory directory) {
    return Files.exists(directory.objects().resolve(UNFINISHED));
  }

  private static Path readyLogs(DataDirectory directory) {
    return directory.wal().resolve(ObjectKeys.QUARANTINE).resolve("ready");
  }

  private void plan() throws IOException {
    Files.deleteIfExists(directory.root().resolve(DataDirectory.BALLAST));
    for (DataFile file : found.damagedFiles) {
      String action =
          switch (file.format()) {
            case SEGMENT, DELTA_LOG -> "LOST: ";
            case INDEX -> "Rebuilt at the next start: ";
            case FILE_RESOURCE -> {
              originals.put(file.path(), readOriginal(file));
              yield "Copied again: ";
            }
          };
      consequences.add(action + file.contents().get() + ".");
    }
    planRecords(found.damagedFiles.stream().map(DataFile::path).collect(Collectors.toSet()));
    planLogs();
    found.storeWithoutIdentity.ifPresent(
        _ -> consequences.add("The store identity is written again."));
    if (losesDeletes) {
      consequences.add(ROWS_RETURN);
    }
    if (found.catalog.replication().hasSecondaries()) {
      consequences.add(
          "A secondary may have the intact data: consider promoting it instead. Otherwise, resync all secondaries afterwards.");
    } else if (found.catalog.replication().source() != null) {
      consequences.add("This is a secondary: resync it from its primary afterwards.");
    }
    if (isUnfinished(directory)) {
      List<String> earlier = Files.readAllLines(directory.objects().resolve(UNFINISHED));
      consequences.addAll(0, earlier.stream().filter(not(consequences::contains)).toList());
    }
  }

  /// A collection cannot do without the files of its analyzers, so they are never just removed.
  private byte[] readOriginal(DataFile copy) throws IOException {
    for (FileResourceMeta resource : found.catalog.resources()) {
      Path original = directory.objects().resolve(ObjectKeys.validate(resource.path()));
      if (resource.contentPath().equals(copy.path()) && Files.isRegularFile(original)) {
        byte[] content = Files.readAllBytes(original);
        if (resource.hasSameContentAs(Sha256.hex(content))) {
          return content;
        }
      }
    }
    throw new IOException(
        "cannot repair %s: copy the original file to %s, and run the repair again"
            .formatted(copy.contents().get(), directory.objects().resolve(copy.path())));
  }

  private void planRecords(Set<String> damaged) {
    Set<Long> lostDeltas = new TreeSet<>();
    found
        .catalog
        .deltas()
        .forEach((key, delta) -> {
          if (damaged.contains(delta.path())) {
            lostDeltas.add(delta.id());
            losesDeletes = true;
            replaced.put(key, delta);
            changes.delete(key);
          }
        });
    Set<SegmentId> lost =
        found.catalog.segments().values().stream()
            .filter(record -> record.isLive() && damaged.contains(record.meta().path()))
            .map(SegmentRecord::id)
            .collect(Collectors.toSet());
    found
        .catalog
        .segments()
        .forEach((key, record) -> {
          SegmentRecord repaired = withoutFiles(record, damaged).repaired(lost, lostDeltas);
          if (repaired.isLive() && !record.isLive()) {
            consequences.add(
                "Recovered if intact: the %d rows of %s, which was compacted into a lost segment."
                    .formatted(record.meta().stats().rows(), record.meta().path()));
          }
          if (!repaired.equals(record)) {
            replaced.put(key, record);
            changes.put(key, WireJson.write(repaired));
          }
        });
    found
        .catalog
        .snapshots()
        .forEach((key, snapshot) -> {
          if (snapshot.contents().segments().stream()
                  .anyMatch(each -> damaged.contains(each.path()))
              || snapshot.contents().deltas().stream()
                  .anyMatch(each -> damaged.contains(each.path()))) {
            consequences.add(
                "LOST: snapshot %s of collection %s, which would be incomplete."
                    .formatted(snapshot.name(), nameOf(snapshot.collection())));
            replaced.put(key, snapshot);
            changes.delete(key);
          }
        });
  }

  private static SegmentRecord withoutFiles(SegmentRecord record, Set<String> damaged) {
    SegmentMeta meta = record.meta();
    if (damaged.contains(meta.path())) {
      return record.dropped();
    }
    return record.withMeta(
        meta.withIndexes(
            meta.indexes().stream().filter(index -> !damaged.contains(index.path())).toList()));
  }

  private void planLogs() throws IOException {
    LocalDirectory.deleteTree(staging);
    if (found.damagedLogs.isEmpty()) {
      return;
    }
    Rng salts = new Rng(threads.clock().nanoTime());
    try (MetaStore meta = RocksMetaStore.openReadOnly(directory.meta(), threads)) {
      for (Map.Entry<PChannel, LogSalvage> log : found.damagedLogs.entrySet()) {
        PChannel pchannel = log.getKey();
        LogRepair repair = new LogRepair(pchannel, log.getValue(), meta, found.catalog);
        repair.writeTo(staging, salts).ifPresent(state -> newStates.put(pchannel, state));
        if (log.getValue().isEndUnknown()) {
          consequences.add(
              "WARNING: cannot tell whether the log of %s has lost writes after its last intact record, because its durable mark is damaged."
                  .formatted(pchannel));
        } else if (repair.losses().isEmpty() && !isUnfinished(directory)) {
          consequences.add("The log of " + pchannel + " is rewritten without losing a write.");
        }
        repair.losses().forEach(this::announce);
      }
    }
  }

  private void announce(ShardRepair.Loss loss) {
    // "At least 0 rows" would suggest that nothing is lost.
    String amount =
        loss.rows() + loss.deletes() == 0
            ? "an unknown number of rows and deletes"
            : "at least %d rows and %d deletes".formatted(loss.rows(), loss.deletes());
    consequences.add(
        "LOST: unflushed writes to collection %s (shard %s) between %s and %s, where the log has %s, with %s. Kept: %d unflushed rows."
            .formatted(
                nameOf(loss.collection()),
                loss.vchannel(),
                DataFile.timeOf(loss.since()),
                DataFile.timeOf(loss.until()),
                loss.gaps() == 1 ? "a gap" : loss.gaps() + " gaps",
                amount,
                loss.keptRows()));
    losesDeletes = true;
    // The delete of an upsert can be flushed before its row.
    long deletes =
        found.catalog.deltas().values().stream()
            .filter(each -> each.vchannel().equals(loss.vchannel()))
            .filter(
                each -> each.maxTs().isAfter(loss.since()) && loss.until().isAtLeast(each.minTs()))
            .mapToLong(DeltaLogMeta::entries)
            .sum();
    if (deletes > 0) {
      consequences.add(
          "WARNING: up to %d keys that were upserted in that time lose their earlier version too."
              .formatted(deletes));
    }
  }

  private static String nameOf(CollectionMeta collection) {
    return collection.owner().databaseName() + "." + collection.name();
  }

  /// Objects move before their records change, or garbage collection could delete them after a
  /// crash. Logs move afterwards, so that they stay damaged until the checkpoints agree with their
  /// replacements.
  private Path apply() throws IOException {
    String prefix = ObjectKeys.QUARANTINE + "/" + quarantine.getFileName() + "/";
    try (MetaStore meta = RocksMetaStore.open(directory.meta(), threads);
        ObjectStore objects = new LocalObjectStore(directory.objects())) {
      String report =
          String.join("\n", found.problems()) + "\n\n" + String.join("\n", consequences) + "\n";
      objects.put(prefix + "report.txt", report.getBytes(StandardCharsets.UTF_8));
      objects.put(prefix + "records.json", WireJson.write(replaced));
      objects.put(UNFINISHED, String.join("\n", consequences).getBytes(StandardCharsets.UTF_8));
      for (DataFile file : found.damagedFiles) {
        moveToQuarantine(directory.objects(), file.path());
      }
      originals.forEach(objects::put);
      TxnSplitter.split(changes.build(), Txn.builder().build())
          .forEach(txn -> meta.txn(txn).join());
      replaceLogs(meta);
      found.storeWithoutIdentity.ifPresent(store -> writeIdentity(store, objects));
      objects.delete(UNFINISHED);
    }
    return directory.objects().resolve(prefix + "report.txt");
  }

  private void replaceLogs(MetaStore meta) throws IOException {
    if (!newStates.isEmpty()) {
      // A link would pass over the placeholders in the new logs.
      ProgressStore.endLinks(
          meta, found.catalog.replication().targets(), "a repair has removed records from the WAL");
    }
    try (WalBackend wal = openWal(staging)) {
      Reconciliation reconciliation =
          new Reconciliation(meta, wal, threads.clock(), /* isForeignWal= */ false);
      newStates.forEach((pchannel, state) ->
          reconciliation.reconcile(
              pchannel,
              found.catalog.shardsOf(pchannel),
              /* isLive= */ false,
              (_, _) -> Optional.of(state)));
    }
    move(staging, readyLogs(directory));
    for (PChannel pchannel : found.damagedLogs.keySet()) {
      moveToQuarantine(directory.wal(), EmbeddedWal.directoryName(pchannel));
    }
    resume(directory);
  }

  private void writeIdentity(DataStore store, ObjectStore objects) {
    if (store == DataStore.OBJECTS) {
      objects.put(ObjectKeys.IDENTITY, (found.identity + "\n").getBytes(StandardCharsets.US_ASCII));
    } else {
      try (WalBackend wal = openWal(directory.wal())) {
        wal.identity("").write(found.identity);
      }
    }
  }

  private WalBackend openWal(Path root) {
    return new EmbeddedWal(root, threads, EmbeddedWalOptions.DEFAULT);
  }

  /// Each store has its own quarantine, because it may be a file system of its own, and an
  /// unreadable file can be renamed but not copied.
  private void moveToQuarantine(Path store, String name) throws IOException {
    if (Files.exists(store.resolve(ObjectKeys.validate(name)))) {
      move(store.resolve(name), store.resolve(quarantine).resolve(name));
    }
  }

  private static void move(Path from, Path to) throws IOException {
    FileDirectory parent = LocalDirectory.openOrCreate(Objects.requireNonNull(to.getParent()));
    Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
    parent.sync();
    LocalDirectory.force(Objects.requireNonNull(from.getParent()));
  }

  private static List<Path> list(Path directory) throws IOException {
    if (Files.notExists(directory)) {
      return List.of();
    }
    try (Stream<Path> files = Files.list(directory)) {
      return files.toList();
    }
  }
}
