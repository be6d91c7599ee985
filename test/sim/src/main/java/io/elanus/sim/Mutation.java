package io.elanus.sim;

import static io.elanus.sim.BroadcastCompletion.PENDING;
import static io.elanus.sim.BroadcastCompletion.TOMBSTONE;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.Compare;
import io.elanus.engine.storage.meta.Put;
import io.elanus.engine.storage.meta.RangeResult;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.server.cluster.HealthReport;
import io.elanus.server.cluster.Session;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteHeader;
import io.elanus.wire.message.WriteReceipt;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.meta.LoadModes;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import io.elanus.wire.service.DataNodeService.Compact;
import io.elanus.wire.service.DataNodeService.DeletesMatched;
import io.elanus.wire.service.DelegatorService.QueryView;
import io.elanus.wire.service.DelegatorService.UpdateView;
import io.elanus.wire.service.DelegatorService.WatchShard;
import io.elanus.wire.service.FailsafeService.Vouch;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.StreamingService.AppendRequest;
import io.elanus.wire.service.StreamingService.AppendResponse;
import io.elanus.wire.service.StreamingService.AppendResult;
import io.elanus.wire.service.TailService.FetchTail;
import io.elanus.wire.service.TailService.Watermark;
import io.elanus.wire.service.TailService.Watermarks;
import java.lang.reflect.Constructor;
import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// A bug injected at an interface between components to show that the simulation detects violations
/// of a specification rule.
///
/// The arguments of each constant are the rule that it violates, the scenario that exposes it on
/// almost any seed, and the checker that must detect it. If an invariant of the coordinator must
/// detect it, a part of that invariant's message takes the place of the checker.
enum Mutation {
  NONE("", Scenario.RANDOM_FAULTS, Checker.COMPONENT_FAULT),
  /// Appends are acknowledged, and the time tick advances past them, before they are written.
  WAL_ACKS_BEFORE_WRITE("W-03", Scenario.CLUSTER_CRASH, Checker.KEY_HISTORY),
  /// The embedded WAL acknowledges appends without an fsync, so a power failure loses records.
  WAL_ACKS_BEFORE_FSYNC("W-11", Scenario.POWER_FAILURE, Checker.KEY_HISTORY),
  /// The WAL occasionally drops an acknowledged batch.
  WAL_LOSES_A_BATCH("W-10", Scenario.CLUSTER_CRASH, Checker.COMPONENT_FAULT),
  /// The WAL occasionally writes a batch twice, as a non-idempotent retry would.
  WAL_WRITES_TWICE("W-04", Scenario.CLUSTER_CRASH, Checker.LIVENESS),
  /// The WAL occasionally reorders batches.
  WAL_SWAPS_BATCHES("W-04", Scenario.CLUSTER_CRASH, Checker.COMPONENT_FAULT),
  /// A previous owner of a channel can still append to it.
  OLD_OWNERS_ARE_NOT_FENCED("W-01", Scenario.LATE_APPEND, Checker.LIVENESS),
  /// The object store occasionally acknowledges a WAL object without storing it.
  WAL_UPLOADS_ARE_LOST("W-19", Scenario.OBJECT_WAL_CRASH, Checker.LIVENESS),
  /// A listing lacks the latest WAL objects, so a new owner ends the log too early.
  WAL_LISTINGS_ARE_STALE("W-19", Scenario.OBJECT_WAL_CRASH, Checker.KEY_HISTORY),
  /// The metadata checkpoint lacks the changes of the catalog since its last scan.
  CHECKPOINTS_MISS_THE_CATALOG("S-09", Scenario.METADATA_LOSS, Checker.DDL_HISTORY),

  /// It lacks the progress of flushes and compactions, so it needs files and WAL records that have
  /// been deleted.
  CHECKPOINTS_MISS_SEGMENTS("S-09", Scenario.METADATA_LOSS, Checker.LIVENESS),

  /// A recovery does not raise the ids of the nodes.
  RECOVERY_REUSES_IDS("S-10", Scenario.METADATA_LOSS, Checker.RECOVERY),

  /// A coordinator does not see the challenge of a recovery.
  CHALLENGES_ARE_NOT_ANSWERED("S-11", Scenario.METADATA_LOSS, Checker.RECOVERY),

  /// A channel treats a retried write as a new one.
  WRITES_ARE_NOT_DEDUPLICATED("W-12", Scenario.LOST_RESPONSES, Checker.ROW_COUNT),
  /// A channel applies a partial update without checking its precondition.
  PRECONDITIONS_ARE_IGNORED("W-13", Scenario.STEADY_LOAD, Checker.ARRAY_HISTORY),
  /// A channel applies an insert although its keys were written after they were found absent.
  INSERTS_IGNORE_RACES("W-16", Scenario.RETRIED_WRITES, Checker.RETRIED_WRITES),
  /// A channel stores receipts under other keys, so it does not recognize a retry.
  RECEIPTS_ARE_MISFILED("W-17", Scenario.RETRIED_WRITES, Checker.RETRIED_WRITES),
  /// A channel applies an upsert although the versions have changed since they were compared.
  VERSIONS_IGNORE_RACES("W-18", Scenario.RETRIED_WRITES, Checker.RETRIED_WRITES),
  /// A delegator reads the present instead of the requested timestamp.
  READ_TIMESTAMPS_ARE_IGNORED("C-10", Scenario.RETRIED_WRITES, Checker.RETRIED_WRITES),
  /// A build whose upload has failed counts as complete, so its index replaces the one in service.
  FAILED_BUILDS_ARE_COUNTED("C-11", Scenario.INDEX_REPLACEMENT, Checker.RECOVERY),
  /// A compaction marks its output as backfilled without embedding its rows. Searches notice the
  /// missing vectors and never succeed.
  BACKFILLS_SKIP_ROWS("C-12", Scenario.BACKFILL, Checker.LIVENESS),
  /// The upper bounds of allocated timestamps and IDs are not persisted.
  TIMESTAMP_BOUND_IS_NOT_STORED("T-02", Scenario.CLUSTER_CRASH, Checker.COMPONENT_FAULT),
  /// A broadcast is appended without first persisting its task.
  BROADCASTS_ARE_NOT_STORED_FIRST(
      "B-11", Scenario.DEPOSED_COORDINATOR, Checker.BROADCAST_COMPLETION),
  /// A new coordinator does not recover the idempotency keys of completed broadcasts.
  TOMBSTONES_ARE_NOT_INDEXED("B-26", Scenario.COORDINATOR_CRASH, Checker.DDL_HISTORY),
  /// The control channel reports the same time tick for every broadcast.
  CONTROL_TICKS_STAND_STILL("B-14", Scenario.STEADY_LOAD, "but follows a callback at"),

  /// The metadata store accepts writes from a deposed coordinator.
  TERM_IS_NOT_COMPARED("B-33", Scenario.DEPOSED_COORDINATOR_AMID_DDL, Checker.DDL_HISTORY),
  /// Dead processes remain cluster members, so no failover happens.
  LEASES_NEVER_EXPIRE("R-20", Scenario.CLUSTER_CRASH, Checker.LIVENESS),
  /// A keepalive for an expired lease succeeds, so the process neither fences itself nor rejoins.
  EXPIRED_LEASES_ARE_RENEWED("R-25", Scenario.METADATA_OUTAGE, Checker.LIVENESS),
  /// The coordinator does not learn that a process is draining.
  STOPPING_IS_NOT_ANNOUNCED("R-26", Scenario.STREAMING_NODE_RESTART, Checker.AVAILABILITY),
  /// Health reports are not stored, so no process learns that it is at fault.
  HEALTH_REPORTS_ARE_LOST("R-27", Scenario.GRAY_FAILURE, Checker.AVAILABILITY),
  /// One process of each role reports that it reaches what it does not.
  HEALTH_REPORTS_ARE_WRONG("R-28", Scenario.SHARED_FAILURE, Checker.EVICTIONS),
  /// A process that has withdrawn ignores its probes, so it returns while its fault lasts.
  RETURNS_ARE_NOT_PROBED("R-28", Scenario.GRAY_FAILURE, Checker.EVICTIONS),
  /// Watch events for channel assignments are never delivered.
  ASSIGNMENT_EVENTS_ARE_LOST("W-02", Scenario.CLUSTER_CRASH, Checker.LIVENESS),
  /// A channel is moved although its previous owner has not closed it.
  HANDOVERS_SKIP_THE_CLOSE("W-15", Scenario.STREAMING_NODE_RESTART, Checker.CHANNEL_OWNERSHIP),
  /// Proxy caches remain stale after a DDL operation.
  CACHES_ARE_NOT_INVALIDATED("R-11", Scenario.COORDINATOR_CRASH, Checker.DDL_HISTORY),
  /// A proxy keeps serving after its session has expired.
  EXPIRED_PROXIES_KEEP_SERVING("R-11", Scenario.ISOLATED_PROXY, Checker.DDL_HISTORY),
  /// Every process grants a read lease to a peer without a session, even if it has one itself.
  READ_LEASES_ARE_ALWAYS_GRANTED("R-11", Scenario.PARTITIONED_READERS, Checker.DDL_HISTORY),
  /// The grantor of a read lease acts as soon as the metadata store returns to it.
  READ_LEASES_ARE_NOT_KEPT("R-11", Scenario.PARTITIONED_READERS, Checker.DDL_HISTORY),
  /// An expired session is resumed although a coordinator has started since.
  SESSIONS_RESUME_TOO_LATE("R-25", Scenario.PARTITIONED_READERS, Checker.DDL_HISTORY),
  /// The second replica's delegator does not pass deletes on to its sealed segments.
  SECOND_REPLICA_MISSES_DELETES("R-15", Scenario.STEADY_LOAD, Checker.ROW_COUNT),
  /// A follower continues one record after its position.
  FOLLOWERS_SKIP_RECORDS("C-14", Scenario.STEADY_LOAD, Checker.KEY_HISTORY),

  /// A follower advances to a watermark before it has the messages below it.
  WATERMARKS_OVERTAKE_MESSAGES("C-14", Scenario.STEADY_LOAD, Checker.ARRAY_HISTORY),

  /// Reads do not wait for their guarantee timestamp.
  GUARANTEES_ARE_IGNORED("C-01", Scenario.STEADY_LOAD, Checker.ARRAY_HISTORY),
  /// Deletes do not reach sealed segments on other nodes.
  DELETES_ARE_NOT_FORWARDED("C-05", Scenario.STEADY_LOAD, Checker.KEY_HISTORY),
  /// Delta logs are not reported to the coordinator.
  DELTAS_ARE_NOT_REPORTED("C-05", Scenario.CLUSTER_CRASH, Checker.ROW_COUNT),
  /// Segments are loaded without their delta logs.
  SEGMENTS_LACK_DELTAS("C-05", Scenario.CLUSTER_CRASH, Checker.ROW_COUNT),
  /// A match reports more deleted rows than a segment has.
  MATCHES_OVERCOUNT("C-05", Scenario.STEADY_LOAD, "a match finds"),

  /// A match counts newly deleted rows, but returns no delta logs for them.
  MATCHES_OMIT_LOGS("C-05", Scenario.STEADY_LOAD, "a match logs"),

  /// A compaction also applies the deletes after its read timestamp, which older reads must not
  /// see.
  COMPACTIONS_PASS_THE_HORIZON("C-10", Scenario.STEADY_LOAD, "claims the deletes up to"),

  /// A compaction writes the rows of each input twice.
  COMPACTIONS_REPEAT_ROWS("C-06", Scenario.STEADY_LOAD, "adds rows"),

  /// Flushed segments are not reported to the coordinator.
  FLUSHES_ARE_NOT_REPORTED("C-06", Scenario.CLUSTER_CRASH, Checker.KEY_HISTORY),
  /// Growing data is released before its sealed copy is served.
  GROWING_IS_RELEASED_EARLY("C-06", Scenario.STEADY_LOAD, Checker.KEY_HISTORY),
  /// A collection that reopens misses the first writes after its last flush.
  REOPENING_SKIPS_WRITES("C-06", Scenario.IDLE_CLOSING, Checker.KEY_HISTORY),

  /// A channel checkpoint advances beyond the flushed data.
  CHECKPOINTS_RUN_AHEAD("W-10", Scenario.CLUSTER_CRASH, Checker.KEY_HISTORY),
  /// The object store loses objects that hold acknowledged rows.
  OBJECTS_ARE_LOST("P-01", Scenario.CLUSTER_CRASH, Checker.LIVENESS),
  /// QueryNodes are not told of a damaged segment.
  DAMAGE_IS_NOT_QUARANTINED("S-05", Scenario.QUARANTINE, Checker.RECOVERY),
  /// The shards of a retained collection discard their rows.
  RETAINED_SHARDS_LOSE_ROWS("S-06", Scenario.UNDROP, Checker.RECOVERY),
  /// Every process claims to support the latest cluster version.
  OLD_PROCESSES_ARE_OVERLOOKED("S-08", Scenario.UPGRADE, Checker.RECOVERY),
  /// The replication stream omits the delete of an upsert.
  STREAM_LOSES_DELETES("X-01", Scenario.STEADY_REPLICATION, Checker.REPLICA_VERIFICATION),
  /// The replication stream occasionally repeats an insert.
  STREAM_REPEATS_INSERTS("X-01", Scenario.STEADY_REPLICATION, Checker.REPLICA_VERIFICATION),
  /// The replication stream confirms writes before the secondary has them, so DDL overtakes them.
  STREAM_CONFIRMS_EARLY("X-02", Scenario.STEADY_REPLICATION, Checker.REPLICATED_ORDER),
  /// The initial copy omits delta logs.
  COPY_LOSES_DELTAS("X-03", Scenario.STEADY_REPLICATION, Checker.REPLICA_VERIFICATION);

  private final String rule;
  private final Scenario scenario;
  private final Checker checker;
  private final String message;

  Mutation(String rule, Scenario scenario, Checker checker) {
    this(rule, scenario, checker, /* message= */ "");
  }

  Mutation(String rule, Scenario scenario, String message) {
    this(rule, scenario, Checker.COMPONENT_FAULT, message);
  }

  Mutation(String rule, Scenario scenario, Checker checker, String message) {
    this.message = message;
    this.rule = rule;
    this.scenario = scenario;
    this.checker = checker;
  }

  /// Returns the number of the violated rule in `docs/internals/spec`.
  String rule() {
    return rule;
  }

  Scenario scenario() {
    return scenario;
  }

  Checker checker() {
    return checker;
  }

  /// Returns a text that the first violation must contain, which is empty if any will do.
  String message() {
    return message;
  }

  /// Runs this mutation's scenario with only its checker, so that no other one ends the run first.
  Simulation.Outcome run(long seed) {
    return Simulation.run(seed, scenario, this, Set.of(checker));
  }

  /// Returns whether RPCs to the named method report success without being executed.
  boolean skipsCall(String method) {
    return switch (this) {
      case CACHES_ARE_NOT_INVALIDATED -> method.equals("invalidate");
      case READ_LEASES_ARE_ALWAYS_GRANTED -> method.equals("vouch");
      case HANDOVERS_SKIP_THE_CLOSE -> method.equals("close");
      case DELETES_ARE_NOT_FORWARDED -> method.equals("applyDeletes");
      case FLUSHES_ARE_NOT_REPORTED -> method.equals("reportFlushed");
      case DELTAS_ARE_NOT_REPORTED -> method.equals("reportDelta");
      case DAMAGE_IS_NOT_QUARANTINED -> method.equals("quarantine");
      default -> false;
    };
  }

  /// Returns the request to deliver in place of `request`.
  Object mutateRequest(Object request) {
    return switch (this) {
      case READ_LEASES_ARE_NOT_KEPT ->
          request instanceof Vouch vouch ? new Vouch(vouch.node(), /* durationMs= */ 0) : request;
      case FOLLOWERS_SKIP_RECORDS ->
          request instanceof FetchTail fetch ? withComponent(fetch, fetch.from().next()) : request;
      case GUARANTEES_ARE_IGNORED ->
          request instanceof ReadRequest read
              ? withComponent((Record) read, new ReadRequest.Guarantee(new HybridTs(1), null))
              : request;
      case WRITES_ARE_NOT_DEDUPLICATED ->
          request instanceof AppendRequest append && append.precondition() == null
              ? new AppendRequest(
                  append.vchannel(),
                  append.messages().stream().map(Mutation::withoutWriteId).toList(),
                  append.atomic())
              : request;
      case PRECONDITIONS_ARE_IGNORED ->
          request instanceof AppendRequest append
              ? new AppendRequest(append.vchannel(), append.messages(), append.atomic())
              : request;
      case INSERTS_IGNORE_RACES, RECEIPTS_ARE_MISFILED, VERSIONS_IGNORE_RACES ->
          request instanceof AppendRequest append ? mutateWrite(append) : request;
      case READ_TIMESTAMPS_ARE_IGNORED ->
          request instanceof ReadRequest.Count read
              ? withComponent(read, new ReadRequest.Guarantee(read.guarantee().guaranteeTs(), null))
              : request;
      case BACKFILLS_SKIP_ROWS ->
          request instanceof Compact task ? withoutFunctions(task) : request;
      case COMPACTIONS_PASS_THE_HORIZON, COMPACTIONS_REPEAT_ROWS ->
          request instanceof Compact task ? mutateCompaction(task) : request;
      case CHECKPOINTS_RUN_AHEAD ->
          request instanceof ChannelCheckpoint checkpoint ? advanced(checkpoint) : request;
      case REOPENING_SKIPS_WRITES ->
          // The first watch has no segments.
          request instanceof WatchShard watch && !watch.view().segments().isEmpty()
              ? withComponent(
                  watch, withComponent(watch.recovery(), advanced(watch.recovery().checkpoint())))
              : request;
      case SEGMENTS_LACK_DELTAS ->
          request instanceof LoadSegment load
              ? new LoadSegment(load.segment(), List.of(), LoadModes.UNSPECIFIED)
              : request;
      case GROWING_IS_RELEASED_EARLY ->
          request instanceof UpdateView update
              ? withComponent(update, withoutLastSegment(update.view()))
              : request;
      case SECOND_REPLICA_MISSES_DELETES ->
          request instanceof UpdateView update && update.replica() == 1
              ? withComponent(update, withAllDeletesLoaded(update.view()))
              : request;
      case RETAINED_SHARDS_LOSE_ROWS ->
          request instanceof AppendRequest append
                  && append.messages().getFirst().body() instanceof Message.DropCollection drop
              ? new AppendRequest(
                  append.vchannel(),
                  List.of(
                      append
                          .messages()
                          .getFirst()
                          .withBody(new Message.TruncateCollection(drop.collectionId()))),
                  append.atomic())
              : request;
      default -> request;
    };
  }

  /// Returns the response to deliver in place of `response`.
  @Nullable Object mutateResponse(@Nullable Object response) {
    return switch (response) {
      case Watermark mark when this == WATERMARKS_OVERTAKE_MESSAGES -> overtaking(mark);
      case Watermarks all when this == WATERMARKS_OVERTAKE_MESSAGES ->
          new Watermarks(all.watermarks().stream().map(Mutation::overtaking).toList());
      case AppendResponse(var results) when this == CONTROL_TICKS_STAND_STILL ->
          new AppendResponse(results.stream().map(Mutation::withFixedControlTick).toList());
      case DeletesMatched(var results)
          when this == MATCHES_OVERCOUNT || this == MATCHES_OMIT_LOGS ->
          new DeletesMatched(results.stream().map(this::mutateMatch).toList());
      case null, default -> response;
    };
  }

  private static Watermark overtaking(Watermark mark) {
    return new Watermark(mark.tick(), MessageId.NONE);
  }

  private static AppendResult withFixedControlTick(AppendResult result) {
    return result.vchannel().isControlChannel()
        ? (AppendResult) withComponent(result, new HybridTs(1))
        : result;
  }

  private DeletesMatched.Result mutateMatch(DeletesMatched.Result result) {
    return new DeletesMatched.Result(
        result.segment(),
        this == MATCHES_OVERCOUNT ? Integer.MAX_VALUE : result.rows(),
        result.quantiles(),
        this == MATCHES_OMIT_LOGS ? List.of() : result.logs());
  }

  private Compact mutateCompaction(Compact task) {
    var inputs = new ArrayList<>(task.inputs());
    var outputs = new ArrayList<>(task.outputs());
    if (this == COMPACTIONS_REPEAT_ROWS) {
      inputs.addAll(task.inputs());
    } else {
      outputs.replaceAll(output -> new Compact.Output(output.id(), output.path(), HybridTs.MAX));
    }
    return new Compact(
        task.collection(), inputs, task.deltas(), outputs, task.sortedBy(), task.flushedTs());
  }

  private static Object withoutFunctions(Compact task) {
    CollectionSchema schema = task.collection().schema();
    CollectionSchema plain =
        schema
            .nextVersion(schema.fields(), schema.structs(), List.of())
            .withVersion(schema.version());
    return withComponent(task, withComponent(task.collection(), plain));
  }

  private AppendRequest mutateWrite(AppendRequest append) {
    WalMessage first = append.messages().getFirst();
    WriteReceipt receipt = first.header().receipt();
    WriteHeader write = first.header().write();
    if (receipt == null || write == null) {
      return append;
    }
    if (this != RECEIPTS_ARE_MISFILED) {
      return first.body() instanceof Message.Insert == (this == INSERTS_IGNORE_RACES)
          ? new AppendRequest(append.vchannel(), append.messages(), append.atomic())
          : append;
    }
    List<WalMessage> messages = new ArrayList<>(append.messages());
    messages.set(
        0,
        first.withHeader(
            first
                .header()
                .withReceipt(
                    (WriteReceipt)
                        withComponent(
                            receipt, new WriteReceipt.Key(write.writer(), write.sequence())))));
    return new AppendRequest(append.vchannel(), messages, append.atomic(), append.precondition());
  }

  private static ChannelCheckpoint advanced(ChannelCheckpoint checkpoint) {
    return new ChannelCheckpoint(
        checkpoint.vchannel(),
        new MessageId(checkpoint.position().value() + 5),
        checkpoint.tick(),
        checkpoint.truncationTick());
  }

  /// Returns a view that claims that its segments have all future deletes from delta logs.
  private static QueryView withAllDeletesLoaded(QueryView view) {
    return new QueryView(
        view.version(), view.segments(), view.replaced(), HybridTs.MAX, view.readableFrom());
  }

  private static WalMessage withoutWriteId(WalMessage message) {
    return message.header().write() == null
        ? message
        : message.withHeader(MessageHeader.of(message.vchannel()));
  }

  /// Returns a view that marks the growing copy of the last segment as replaced but omits its
  /// sealed copy.
  private static QueryView withoutLastSegment(QueryView view) {
    if (view.segments().isEmpty()) {
      return view;
    }
    List<SegmentId> replaced = new ArrayList<>(view.replaced());
    replaced.add(view.segments().getLast().segment());
    return new QueryView(
        view.version(),
        view.segments().subList(0, view.segments().size() - 1),
        replaced,
        view.deltaTick(),
        view.readableFrom());
  }

  /// Returns whether the watch of all keys, which feeds the checkpoint, misses the changes of
  /// `key`.
  boolean hidesFromCheckpoint(String key) {
    return (this == CHECKPOINTS_MISS_THE_CATALOG && key.startsWith("catalog/"))
        || (this == CHECKPOINTS_MISS_SEGMENTS && key.matches("(segments|streaming)/.*"));
  }

  /// Returns the metadata transaction to execute in place of `txn`.
  Txn mutateTxn(Txn txn) {
    return switch (this) {
      case TIMESTAMP_BOUND_IS_NOT_STORED ->
          new Txn(
              txn.compares(),
              txn.puts().stream().filter(put -> !isBound(put)).toList(),
              txn.deletes());
      case BROADCASTS_ARE_NOT_STORED_FIRST ->
          new Txn(
              txn.compares(),
              txn.puts().stream().filter(put -> !isTask(put.key(), put.value(), PENDING)).toList(),
              txn.deletes());
      case RECOVERY_REUSES_IDS ->
          new Txn(
              txn.compares(),
              txn.puts().stream().filter(put -> !put.key().equals(Session.ID_OFFSET_KEY)).toList(),
              txn.deletes());
      case STOPPING_IS_NOT_ANNOUNCED ->
          new Txn(
              txn.compares(),
              txn.puts().stream().filter(put -> !put.key().endsWith("/stopping")).toList(),
              txn.deletes());
      case TERM_IS_NOT_COMPARED ->
          new Txn(
              txn.compares().stream().filter(compare -> !isTerm(compare)).toList(),
              txn.puts(),
              txn.deletes());
      case SESSIONS_RESUME_TOO_LATE ->
          txn.puts().stream().anyMatch(put -> put.key().startsWith("session/node/"))
              ? new Txn(List.of(), txn.puts(), txn.deletes())
              : txn;
      case OLD_PROCESSES_ARE_OVERLOOKED ->
          new Txn(
              txn.compares(),
              txn.puts().stream().map(Mutation::withLatestVersion).toList(),
              txn.deletes());
      case HEALTH_REPORTS_ARE_LOST ->
          new Txn(
              txn.compares(),
              txn.puts().stream().filter(put -> !isReport(put)).toList(),
              txn.deletes());
      case HEALTH_REPORTS_ARE_WRONG, RETURNS_ARE_NOT_PROBED ->
          new Txn(
              txn.compares(),
              txn.puts().stream().map(put -> isReport(put) ? mutateReport(put) : put).toList(),
              txn.deletes());
      default -> txn;
    };
  }

  private static boolean isReport(Put put) {
    return put.key().startsWith("session/health/");
  }

  private Put mutateReport(Put put) {
    HealthReport report = WireJson.read(put.value(), HealthReport.class);
    Map<String, HealthReport.State> states = new TreeMap<>(report.states());
    if (this == HEALTH_REPORTS_ARE_WRONG
        ? report.member().address().contains("-b-")
        : !report.withdrawal().isEmpty()) {
      states.replaceAll((_, _) -> HealthReport.State.FAST);
    }
    HealthReport mutated =
        new HealthReport(report.member(), report.leader(), states, report.withdrawal());
    return new Put(put.key(), WireJson.write(mutated), put.lease());
  }

  private static Put withLatestVersion(Put put) {
    if (!put.key().matches("session/node/[0-9]+")) {
      return put;
    }
    Session.Member member = WireJson.read(put.value(), Session.Member.class);
    return new Put(
        put.key(),
        WireJson.write(
            new Session.Member(
                member.node(), member.roles(), member.address(), ClusterVersion.TESTING)),
        put.lease());
  }

  private static boolean isBound(Put put) {
    return put.key().startsWith("tso/");
  }

  private static boolean isTask(String key, byte[] value, int state) {
    return key.startsWith(BroadcastCompletion.TASK_PREFIX) && value[1] == state;
  }

  /// Returns the range result to deliver in place of `result`.
  RangeResult mutateRange(RangeResult result) {
    return this == TOMBSTONES_ARE_NOT_INDEXED
        ? new RangeResult(
            result.entries().stream()
                .filter(entry -> !isTask(entry.key(), entry.value(), TOMBSTONE))
                .toList(),
            result.revision(),
            result.more())
        : result;
  }

  private static boolean isTerm(Compare compare) {
    return compare.key().equals("coord/term") && compare instanceof Compare.Value;
  }

  /// Returns a copy of a record in which `value` replaces the component of the same type.
  private static Object withComponent(Record original, Object value) {
    RecordComponent[] components = original.getClass().getRecordComponents();
    Class<?>[] types = new Class<?>[components.length];
    Object[] values = new Object[components.length];
    try {
      for (int i = 0; i < components.length; i++) {
        types[i] = components[i].getType();
        values[i] =
            types[i] == value.getClass() ? value : components[i].getAccessor().invoke(original);
      }
      Constructor<?> constructor = original.getClass().getDeclaredConstructor(types);
      return constructor.newInstance(values);
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException(e);
    }
  }
}
