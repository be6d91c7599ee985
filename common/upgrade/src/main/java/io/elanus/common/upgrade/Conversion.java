package io.elanus.common.upgrade;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.StoreIdentity;
import io.elanus.base.loop.Futures;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.WalIdentity;
import io.elanus.engine.storage.meta.Compare;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.TxnSplitter;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.engine.storage.object.ObjectWriter;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.ClusterVersion;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Gatherers;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Converts the stores of a stopped deployment with a cluster version from 1 to 6, in place. It may
/// be killed at any point, and is then run again.
///
/// | State | Step that leaves it | Opens the stores |
/// | --- | --- | --- |
/// | [State#OLD] | [#prepare] stages the new objects and the [Plan]. One transaction then commits | The old build |
/// | [State#APPLYING] | The staged objects replace the old ones, and the plan is applied | No build |
/// | [State#CLEANING] | What any attempt has staged is deleted | No build |
/// | [State#CURRENT] | | Builds with [ClusterVersion#CONVERTED_DATA] |
///
/// The commit stores that cluster version. Every build that accepts it also knows these states, so
/// none reads half-converted data, or the old records that [remain in the WAL][OldMessages].
///
/// The object store has no fence, so a coordinator that has lost its lock may go on staging and
/// deleting. Each attempt therefore has a directory of its own, and the commit names the one to
/// apply. Before [State#CLEANING], an attempt discards only its own.
///
/// Methods block, and throw [DbException] with a message for the operator. The caller must exclude
/// servers, and other conversions with the same `attempt`.
///
/// @param blocking runs requests to the object store in parallel
/// @param rng chooses the identity of stores that have none
/// @param attempt the revision of a cluster's lock, or 0 under a lock that cannot be lost
public record Conversion(Stores stores, Executor blocking, Rng rng, long attempt) {
  /// The plan of attempt 0, whose existence means that a data directory is not fully converted.
  public static final String PLAN = ObjectKeys.CONVERSION + "/plan";

  /// Holds the name of the state, between the commit and the end. [State#APPLYING] is followed by a
  /// space and the attempt, unless that is 0. A build that knows no attempts cannot parse this, and
  /// so applies no other plan.
  private static final String STATE_KEY = "store/conversion";

  /// Every deployment that has had a coordinator has this key.
  static final String TERM_KEY = "coord/term";

  private static final int PARALLEL_REQUESTS = 16;
  private static final int PAGE_ENTRIES = 500;
  private static final Logger log = LoggerFactory.getLogger(Conversion.class);

  /// The stores of a deployment. The data stores are requested only if the metadata is old.
  ///
  /// @param verifier verifies the segments in `objects`
  /// @param clusterId the name of the deployment in a replication topology
  public record Stores(
      MetaStore meta,
      Supplier<WalIdentity> wal,
      Supplier<ObjectStore> objects,
      ObjectVerifier verifier,
      String clusterId) {}

  /// The progress of a conversion. The names are stored.
  public enum State {
    OLD,
    APPLYING,
    CLEANING,
    /// Also the state of new stores.
    CURRENT
  }

  /// Creates attempt 0.
  public Conversion(Stores stores, Executor blocking, Rng rng) {
    this(stores, blocking, rng, /* attempt= */ 0);
  }

  Conversion withAttempt(long number) {
    return new Conversion(stores, blocking, rng, number);
  }

  private String directory() {
    return ObjectKeys.CONVERSION + "/" + (attempt == 0 ? "" : attempt + "/");
  }

  private String planKey() {
    return directory() + "plan";
  }

  /// Returns what precedes the key of the object that a staged one replaces.
  String stagedPrefix() {
    return directory() + "objects/";
  }

  private Optional<String[]> readStateFields() {
    return await(stores.meta.get(STATE_KEY))
        .map(entry -> new String(entry.value(), StandardCharsets.US_ASCII).split(" ", -1));
  }

  /// Returns the attempt that is being applied, or 0 in the other states.
  private long committedAttempt() {
    return readStateFields()
        .filter(fields -> fields.length > 1)
        .map(fields -> Long.parseLong(fields[1]))
        .orElse(0L);
  }

  /// Reads the state.
  public State state() {
    // In this order, because a commit changes both and the end only the second.
    Optional<KeyValue> identity = await(stores.meta.get(OldIdentity.KEY));
    Optional<String[]> state = readStateFields();
    if (state.isPresent()) {
      return State.valueOf(state.get()[0]);
    }
    return identity.map(Conversion::isOld).orElseGet(this::predatesIdentities)
        ? State.OLD
        : State.CURRENT;
  }

  /// A corrupt identity is left to the checks of an ordinary start.
  private static boolean isOld(KeyValue identity) {
    try {
      return OldIdentity.decode(identity.value()).version() < ClusterVersion.MINIMUM;
    } catch (DbException _) {
      return false;
    }
  }

  /// Metadata that has merely lost its identity belongs to an object store with one.
  private boolean predatesIdentities() {
    return await(stores.meta.get(TERM_KEY)).isPresent()
        && !stores.objects.get().exists(ObjectKeys.IDENTITY);
  }

  /// Converts and verifies everything without changing the old data, and only reads the metadata.
  /// It discards the result of an earlier call, since which the old build may have run.
  public void prepare() {
    ObjectStore objects = stores.objects.get();
    try {
      objects.delete(planKey());
      objects.deleteAll(stagedPrefix());
      Map<String, byte[]> entries = readEntries();
      byte[] identity = entries.get(OldIdentity.KEY);
      OldIdentity old = identity == null ? OldIdentity.NONE : OldIdentity.decode(identity);
      WalIdentity wal = stores.wal.get();
      old.requireMatch(objects, wal);
      boolean hasLogs = wal.hasLogs();
      if (hasLogs
          ? !entries.containsKey(TERM_KEY)
          : entries.keySet().stream().anyMatch(key -> key.matches("streaming/[^/]+/state"))) {
        throw OldIdentity.mismatch("the WAL");
      }
      log.atInfo().addKeyValue("from", old.version()).log("converting the stored data");
      putVerified(planKey(), Gzip.compress(WireJson.write(new Planner(this, old, entries).run())));
    } catch (DbException e) {
      objects.deleteLeftovers(directory(), e);
      throw DbException.withExactMessage(
              e.code(),
              "the data of an earlier build cannot be converted: "
                  + e.getMessage()
                  + ". It is unchanged, and that build still opens it; see"
                  + " docs/guides/deployment.md#conversion-of-earlier-formats")
          .causedBy(e);
    }
  }

  private Map<String, byte[]> readEntries() {
    Map<String, byte[]> entries = new TreeMap<>();
    for (KeyRange range = KeyRange.ALL; ; ) {
      List<KeyValue> page = await(stores.meta.range(range, PAGE_ENTRIES)).entries();
      if (page.isEmpty()) {
        return entries;
      }
      page.stream()
          .filter(entry -> entry.lease().equals(LeaseId.NONE))
          .forEach(entry -> entries.put(entry.key(), entry.value()));
      range = range.after(page.getLast().key());
    }
  }

  /// Takes the stores from any state to [State#CURRENT]. If they are old and have a plan, the old
  /// build must not have run since its [#prepare].
  ///
  /// @param exclusive conditions that hold as long as nobody else uses the stores
  public void complete(List<Compare> exclusive) {
    State state = state();
    if (state == State.OLD && !stores.objects.get().exists(planKey())) {
      prepare();
    }
    try {
      while (state != State.CURRENT) {
        state = advance(state, exclusive);
      }
    } catch (DbException e) {
      throw DbException.withExactMessage(
              e.code(),
              "the conversion of the stored data was interrupted: "
                  + e.getMessage()
                  + ". Nothing is lost; the next start of this version resumes it")
          .causedBy(e);
    }
  }

  /// Deletes what this attempt has staged, unless that is being applied. Its lock must be gone, so
  /// that no delayed commit can succeed afterwards.
  void discardUnlessCommitted() {
    try {
      if (committedAttempt() != attempt) {
        stores.objects.get().deleteAll(directory());
      }
    } catch (DbException e) {
      log.warn("cannot delete the unused objects in {}: {}", directory(), e.toString());
    }
  }

  /// Performs the step that leaves `state`, and stores and returns the next state.
  private State advance(State state, List<Compare> exclusive) {
    Txn.Builder txn = Txn.builder();
    State next =
        switch (state) {
          case OLD -> {
            txn.put(OldIdentity.KEY, WireJson.write(readPlan().identity()));
            yield State.APPLYING;
          }
          case APPLYING -> {
            withAttempt(committedAttempt()).apply(exclusive);
            yield State.CLEANING;
          }
          case CLEANING, CURRENT -> {
            stores.objects.get().deleteAll(ObjectKeys.CONVERSION + "/");
            yield State.CURRENT;
          }
        };
    if (next == State.CURRENT) {
      txn.delete(STATE_KEY);
    } else {
      String value = next == State.APPLYING && attempt != 0 ? next + " " + attempt : next.name();
      txn.put(STATE_KEY, value.getBytes(StandardCharsets.US_ASCII));
    }
    write(txn.build(), exclusive);
    log.atInfo().addKeyValue("state", next).log("the conversion has advanced");
    return next;
  }

  private Plan readPlan() {
    return WireJson.read(Gzip.decompress(stores.objects.get().get(planKey())), Plan.class);
  }

  private void apply(List<Compare> exclusive) {
    requireExclusive(exclusive); // Otherwise the state may have advanced before it was read.
    Plan plan = readPlan();
    ObjectStore objects = stores.objects.get();
    inParallel(objects.list(stagedPrefix()), staged -> install(staged, exclusive));
    inParallel(
        plan.obsoleteObjects(),
        key -> {
          requireExclusive(exclusive);
          objects.delete(key);
        });
    Txn.Builder changes = Txn.builder();
    plan.puts().forEach(changes::put);
    plan.deletes().forEach(changes::delete);
    TxnSplitter.split(changes.build(), Txn.builder().build()).forEach(txn -> write(txn, exclusive));
    StoreIdentity identity = new StoreIdentity(plan.identity().id(), plan.identity().generation());
    objects.put(ObjectKeys.IDENTITY, (identity + "\n").getBytes(StandardCharsets.US_ASCII));
    WalIdentity wal = stores.wal.get();
    if (!wal.read().equals(Optional.of(identity))) {
      wal.write(identity);
    }
  }

  /// Deletes each staged object once it is in place, so the space of one copy is enough.
  private void install(ObjectStat staged, List<Compare> exclusive) {
    requireExclusive(exclusive);
    ObjectStore objects = stores.objects.get();
    String key = staged.key().substring(stagedPrefix().length());
    objects.put(key, ObjectWriter.copyOf(objects, staged));
    objects.deleteListed(staged.key());
  }

  /// Stands in for the fence that the object store lacks.
  void requireExclusive(List<Compare> exclusive) {
    write(Txn.builder().build(), exclusive);
  }

  private void write(Txn txn, List<Compare> exclusive) {
    if (!await(stores.meta.txn(new Txn(exclusive, txn.puts(), txn.deletes()))).succeeded()) {
      throw DbException.withExactMessage(
          ErrorCode.SERVICE_UNAVAILABLE, "another process has begun to use the stores");
    }
  }

  void putVerified(String key, byte[] content) {
    stores.objects.get().put(key, content);
    if (!Arrays.equals(stores.objects.get().get(key), content)) {
      throw DbException.withExactMessage(ErrorCode.IO_FAILED, key + " was not stored intact");
    }
  }

  /// Returns or throws only when no task is running any more.
  <T> void inParallel(List<T> items, Consumer<T> task) {
    for (List<T> batch : items.stream().gather(Gatherers.windowFixed(PARALLEL_REQUESTS)).toList()) {
      List<CompletableFuture<Void>> running = new ArrayList<>();
      batch.forEach(
          item -> running.add(CompletableFuture.runAsync(() -> task.accept(item), blocking)));
      await(CompletableFuture.allOf(running.toArray(CompletableFuture<?>[]::new)));
    }
  }

  static <T> T await(CompletableFuture<T> future) {
    try {
      return future.join();
    } catch (CompletionException e) {
      throw Futures.errorOf(e);
    }
  }
}
