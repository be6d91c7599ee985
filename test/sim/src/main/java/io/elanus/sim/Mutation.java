package io.elanus.sim;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.Compare;
import io.elanus.engine.storage.meta.Put;
import io.elanus.engine.storage.meta.RangeResult;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import io.elanus.wire.service.DelegatorService.QueryView;
import io.elanus.wire.service.DelegatorService.UpdateView;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.StreamingService.AppendRequest;
import java.lang.reflect.Constructor;
import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.List;

/// A rule that is broken on purpose, at a seam between components, so that it is known which rules
/// the simulation watches over. Each must be found within a bounded number of seeds.
enum Mutation {
  NONE("", 0),
  /// Appends are answered, and the watermark passes their ticks, before they are durable.
  WAL_ACKS_BEFORE_WRITE("W-03", 1),
  /// The embedded log answers before its fsync; a power cut loses records.
  WAL_ACKS_BEFORE_FSYNC("W-11", 3),
  /// Now and then an acknowledged batch is not in the log.
  WAL_LOSES_A_BATCH("W-10", 1),
  /// A batch is written twice, as by a retry that isn't idempotent.
  WAL_WRITES_TWICE("W-04", 16),
  /// What was appended later comes first.
  WAL_SWAPS_BATCHES("W-04", 2),
  /// Who owned a channel before can still append to it.
  OLD_OWNERS_ARE_NOT_FENCED("W-01", 7),
  /// A channel takes a client's write that comes again for a new one.
  WRITES_ARE_NOT_DEDUPLICATED("W-12", 23),
  /// A channel applies a partial update without validating what it was based on.
  PRECONDITIONS_ARE_IGNORED("W-13", 1),
  /// The bound of granted timestamps isn't stored, nor is that of ids.
  TIMESTAMP_BOUND_IS_NOT_STORED("T-02", 18),
  /// A broadcast is appended before its task is stored.
  BROADCASTS_ARE_NOT_STORED_FIRST("B-11", 42),
  /// A new coordinator doesn't know the keys of finished broadcasts.
  TOMBSTONES_ARE_NOT_INDEXED("B-26", 3),
  /// A deposed coordinator's writes are taken.
  TERM_IS_NOT_COMPARED("B-33", 5),
  /// Processes that are gone stay members; nobody takes over.
  LEASES_NEVER_EXPIRE("R-20", 1),
  /// Nobody hears that a channel has moved.
  ASSIGNMENT_EVENTS_ARE_LOST("W-02", 1),
  /// Caches keep what a DDL has changed.
  CACHES_ARE_NOT_INVALIDATED("R-11", 1),
  /// A proxy goes on serving after others took it for gone.
  EXPIRED_PROXIES_KEEP_SERVING("R-11", 7),
  /// Reads don't wait.
  GUARANTEES_ARE_IGNORED("C-01", 4),
  /// Deletes don't reach sealed segments on other nodes.
  DELETES_ARE_NOT_FORWARDED("C-05", 1),
  /// Stored deletes aren't told to the coordinator.
  DELTAS_ARE_NOT_REPORTED("C-05", 2),
  /// Segments are loaded without their delta logs.
  SEGMENTS_LACK_DELTAS("C-05", 4),
  /// A flushed segment isn't told to the coordinator.
  FLUSHES_ARE_NOT_REPORTED("C-06", 1),
  /// Growing data is released before its sealed copy is served.
  GROWING_IS_RELEASED_EARLY("C-06", 1),
  /// A shard's checkpoint is beyond what was stored.
  CHECKPOINTS_RUN_AHEAD("W-10", 4),
  /// Stored objects vanish, and acknowledged rows with them.
  OBJECTS_ARE_LOST("P-01", 1);

  /// States of a stored broadcast task, its second byte.
  private static final int PENDING = 1;

  private static final int TOMBSTONE = 3;

  private final String rule;
  private final int firstSeed;

  Mutation(String rule, int firstSeed) {
    this.rule = rule;
    this.firstSeed = firstSeed;
  }

  /// The rule that is broken; docs/internals/spec says what it is.
  String rule() {
    return rule;
  }

  /// The first seed that found it when it was last searched for; 0 for none.
  int firstSeed() {
    return firstSeed;
  }

  /// Methods whose calls are answered and not carried out.
  boolean skipsCall(String method) {
    return switch (this) {
      case CACHES_ARE_NOT_INVALIDATED -> method.equals("invalidate");
      case DELETES_ARE_NOT_FORWARDED -> method.equals("applyDeletes");
      case FLUSHES_ARE_NOT_REPORTED -> method.equals("reportFlushed");
      case DELTAS_ARE_NOT_REPORTED -> method.equals("reportDelta");
      default -> false;
    };
  }

  /// The request as it arrives.
  Object mutateRequest(Object request) {
    return switch (this) {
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
      case CHECKPOINTS_RUN_AHEAD ->
          request instanceof ChannelCheckpoint checkpoint
              ? new ChannelCheckpoint(
                  checkpoint.vchannel(),
                  new MessageId(checkpoint.position().value() + 5),
                  checkpoint.tick(),
                  checkpoint.truncatedTo())
              : request;
      case SEGMENTS_LACK_DELTAS ->
          request instanceof LoadSegment load
              ? new LoadSegment(load.segment(), List.of())
              : request;
      case GROWING_IS_RELEASED_EARLY ->
          request instanceof UpdateView update
              ? withComponent(update, withoutLastSegment(update.view()))
              : request;
      default -> request;
    };
  }

  private static WalMessage withoutWriteId(WalMessage message) {
    return message.header().write() == null
        ? message
        : message.withHeader(MessageHeader.of(message.vchannel()));
  }

  /// The last segment isn't served yet, its growing copy isn't any more.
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

  /// The transaction as it arrives.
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
      case TERM_IS_NOT_COMPARED ->
          new Txn(
              txn.compares().stream().filter(compare -> !isTerm(compare)).toList(),
              txn.puts(),
              txn.deletes());
      default -> txn;
    };
  }

  private static boolean isBound(Put put) {
    return put.key().startsWith("tso/");
  }

  private static boolean isTask(String key, byte[] value, int state) {
    return key.startsWith("broadcast/task/") && value[1] == state;
  }

  /// What a range answers.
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

  /// A copy of a record with the component that has the class of `value` replaced.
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
