package io.elanus.role.proxy.write;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorText;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.common.ingest.RowAssembler;
import io.elanus.common.ingest.RowPartitioner.RowList;
import io.elanus.engine.expr.tree.KeyFilter;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.plan.RowScope;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.meta.WritePolicy.OnConflict;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.status.WireStatus;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Writes rows whose primary keys may exist: those of an upsert, or of an insert with unique keys
/// (rules W-16, W-18). If the outcome depends on the stored rows, it is a [ReadModifyWrite].
///
/// Serves one attempt of a request under one version of the schema. Thread-safe.
final class KeyedRows {
  private static final Logger log = LoggerFactory.getLogger(KeyedRows.class);

  private final ProxyDeps deps;
  private final WriteSteps steps;
  private final ShardReader shardReader;
  private final WalWriter.Write write;
  private final CachedCollection collection;
  private final PartitionId partition;
  private final RowAssembler rows;
  private final PrimaryKeys keys;
  private final PartialUpdateMerger merger;

  /// The request, whose row counts have been checked. Row `i` conflicts with the stored row of key
  /// `i`.
  record Input(
      CachedCollection collection, PartitionId partition, RowAssembler rows, PrimaryKeys keys) {}

  /// How the rows are written.
  ///
  /// @param repeats the rows that yield to another row of the request
  /// @param partial null unless omitted fields keep their stored values
  /// @param needsNewKeys whether the policy would replace a row, but the user may not
  private record Plan(
      OnConflict onConflict,
      BitSet repeats,
      WriteRequest.@Nullable Upsert partial,
      boolean needsNewKeys) {}

  KeyedRows(ProxyDeps deps, ShardReader shardReader, WalWriter.Write write, Input input) {
    this(
        deps,
        shardReader,
        write,
        input,
        new PartialUpdateMerger(
            deps,
            shardReader,
            write.context(),
            input.collection().writePolicy().spansPartitions()));
  }

  /// Creates one of several attempts that share the memory reservation of `merger`.
  KeyedRows(
      ProxyDeps deps,
      ShardReader shardReader,
      WalWriter.Write write,
      Input input,
      PartialUpdateMerger merger) {
    this.deps = deps;
    this.steps = new WriteSteps(deps);
    this.shardReader = shardReader;
    this.write = write;
    this.collection = input.collection();
    this.partition = input.partition();
    this.rows = input.rows();
    this.keys = input.keys();
    this.merger = merger;
  }

  /// Returns the offsets of all occurrences of a key but its first, or its last if `keepsLast`.
  static BitSet repeatsOf(PrimaryKeys keys, boolean keepsLast) {
    BitSet repeats = new BitSet();
    // Repeats are rare, and sorting numbers is cheaper than boxing them.
    PrimaryKeys sorted =
        keys instanceof PrimaryKeys.Longs(long[] values)
            ? PrimaryKeys.of(LongStream.of(values).sorted().toArray())
            : keys;
    if (IntStream.range(1, keys.size())
        .allMatch(i -> PrimaryKeys.compare(sorted, i - 1, sorted, i) < 0)) {
      return repeats;
    }
    Set<Object> seen = HashSet.newHashSet(keys.size());
    for (int i = 0; i < keys.size(); i++) {
      int row = keepsLast ? keys.size() - 1 - i : i;
      if (!seen.add(keys.keyAt(row))) {
        repeats.set(row);
      }
    }
    return repeats;
  }

  CompletableFuture<Void> insert(boolean mayReplace) {
    OnConflict onConflict = collection.writePolicy().onConflict();
    BitSet repeats = repeatsOf(keys, /* keepsLast= */ onConflict == OnConflict.REPLACE);
    if (!repeats.isEmpty()
        && (onConflict == OnConflict.ERROR || versionField(onConflict) != null)) {
      throw duplicate(repeats.nextSetBit(0), "is repeated in the request");
    }
    return write(
        new Plan(
            onConflict,
            repeats,
            /* partial= */ null,
            onConflict == OnConflict.REPLACE && !mayReplace));
  }

  /// Writes rows with distinct keys.
  CompletableFuture<Void> upsert(WriteRequest.Upsert request) {
    return write(planOf(request));
  }

  /// Prepares the partial upsert `request` as a step of another [ReadModifyWrite].
  CompletableFuture<Function<VChannel, ReadModifyWrite.Part>> prepare(
      CallContext context,
      WriteRequest.Upsert request,
      Set<VChannel> shards,
      ReadRequest.Guarantee guarantee) {
    return prepare(context, planOf(request), shards, guarantee);
  }

  private static Plan planOf(WriteRequest.Upsert request) {
    return new Plan(
        OnConflict.REPLACE,
        new BitSet(),
        request.options().partial() ? request : null,
        /* needsNewKeys= */ false);
  }

  private @Nullable FieldSchema versionField(OnConflict onConflict) {
    String name = collection.writePolicy().versionField();
    return name == null || onConflict != OnConflict.REPLACE
        ? null
        : collection.schema().field(name);
  }

  private boolean isConditional(Plan plan) {
    return plan.onConflict != OnConflict.REPLACE
        || plan.needsNewKeys
        || versionField(plan.onConflict) != null;
  }

  private CompletableFuture<Void> write(Plan plan) {
    if (!isConditional(plan) && plan.partial == null) {
      int[] kept = without(IntStream.range(0, keys.size()), plan.repeats);
      return steps
          .completeRows(write.context(), collection, take(write.context(), kept))
          .thenCompose(batch ->
              new ReadModifyWrite(deps, shardReader, write)
                  .append(
                      collection,
                      RowRouter.upserts(collection, partition, keys.take(kept), batch, Map.of()),
                      new WriteProgress.Outcome(0, plan.repeats)));
    }
    return new ReadModifyWrite(deps, shardReader, write)
        .run(
            collection,
            RowRouter.shardsOf(collection, keys),
            (context, shards, guarantee) -> prepare(context, plan, shards, guarantee));
  }

  private CompletableFuture<Function<VChannel, ReadModifyWrite.Part>> prepare(
      CallContext context, Plan plan, Set<VChannel> shards, ReadRequest.Guarantee guarantee) {
    long bytes = suppliedBytes();
    return deps.runInlineOrOnPool(
        context,
        collection,
        bytes,
        () -> {
          int[] offsets = RowRouter.indexesIn(collection, keys, shards);
          return findRejected(context, plan, offsets, shards, guarantee)
              .thenCompose(skipped ->
                  deps.runInlineOrOnPool(
                          context,
                          collection,
                          isConditional(plan) ? bytes : 0,
                          () ->
                              messages(
                                  context,
                                  plan,
                                  without(IntStream.of(offsets), skipped),
                                  guarantee))
                      .thenApply(messages -> shard -> partOf(shard, messages, skipped)));
        });
  }

  private ReadModifyWrite.Part partOf(
      VChannel shard, Map<VChannel, List<Message>> messages, BitSet skipped) {
    BitSet ofShard = new BitSet();
    if (!skipped.isEmpty()) {
      IntStream.of(RowRouter.indexesIn(collection, keys, Set.of(shard)))
          .filter(skipped::get)
          .forEach(ofShard::set);
    }
    return new ReadModifyWrite.Part(
        messages.getOrDefault(shard, List.of()), new WriteProgress.Outcome(0, ofShard));
  }

  private static int[] without(IntStream offsets, BitSet skipped) {
    return offsets.filter(row -> !skipped.get(row)).toArray();
  }

  private long suppliedBytes() {
    return collection.schema().fields().stream()
        .filter(rows::has)
        .mapToLong(rows::completeBytes)
        .sum();
  }

  private RowAssembler take(CallContext context, int[] offsets) {
    if (offsets.length < keys.size()) {
      context.memory().grow(suppliedBytes());
    }
    return rows.take(offsets);
  }

  /// Returns the repeats, and those of the rows at `offsets` that must not replace their stored
  /// row.
  private CompletableFuture<BitSet> findRejected(
      CallContext context,
      Plan plan,
      int[] offsets,
      Set<VChannel> shards,
      ReadRequest.Guarantee guarantee) {
    if (!isConditional(plan)) {
      return CompletableFuture.completedFuture(plan.repeats);
    }
    FieldSchema version = versionField(plan.onConflict);
    Column proposed = version == null ? null : rows.column(version);
    if (version != null && (proposed == null || proposed.hasNulls())) {
      throw DbException.invalid(
          "every row needs a value of "
              + version.name()
              + ", the collection's "
              + WritePolicy.VERSION_FIELD);
    }
    String filter = KeyFilter.expression(collection.primaryKey(), keys.take(offsets));
    if (plan.needsNewKeys) {
      return shardReader
          .findKeys(context, collection, shards, guarantee, filter)
          .thenApply(stored -> {
            if (stored.keys().size() > 0) {
              throw duplicate(
                  Objects.requireNonNull(keys.positions().get(stored.keys().keyAt(0))),
                  "already exists, replacing its row requires the Upsert privilege");
            }
            return plan.repeats;
          });
    }
    return shardReader
        .readRowsOfAllPartitions(
            context,
            // Without a version, this tells only that a key is taken, as any write of it does.
            version == null ? collection.scopedTo(RowScope.ALL) : collection,
            shards,
            guarantee,
            filter,
            version == null ? List.of() : List.of(version.id()))
        .exceptionally(failure -> {
          throw WireStatus.classify(failure)
              .inContext(
                  "failed to read the stored rows for "
                      + (version == null ? WritePolicy.ON_CONFLICT : WritePolicy.VERSION_FIELD));
        })
        .thenApply(stored -> {
          BitSet rejected = (BitSet) plan.repeats.clone();
          Map<Object, Integer> storedRows = stored.keys().positions();
          Column versions = version == null ? null : stored.column(version);
          for (int row : offsets) {
            Integer found = storedRows.get(keys.keyAt(row));
            if (found == null) {
              continue;
            }
            if (plan.onConflict == OnConflict.ERROR) {
              throw duplicate(row, "already exists");
            }
            boolean replaces =
                versions != null
                    && proposed != null
                    && (versions.isNull(found)
                        || collection
                            .writePolicy()
                            .versionRule()
                            .accepts(versions.longAt(found), proposed.longAt(row)));
            if (!replaces) {
              rejected.set(row);
            }
          }
          return rejected;
        });
  }

  private DbException duplicate(int row, String problem) {
    return DbException.invalid(
        "duplicate primary key: %s of row %d %s, and %s is %s"
            .formatted(
                ErrorText.abbreviate(keys.keyAt(row).toString(), 256),
                row,
                problem,
                WritePolicy.ON_CONFLICT,
                collection.writePolicy().onConflict().name().toLowerCase(Locale.ROOT)));
  }

  /// Returns the messages that write the rows at `offsets`.
  private CompletableFuture<Map<VChannel, List<Message>>> messages(
      CallContext context, Plan plan, int[] offsets, ReadRequest.Guarantee guarantee) {
    if (offsets.length == 0) {
      return CompletableFuture.completedFuture(Map.of());
    }
    PrimaryKeys replaced = keys.take(offsets);
    RowAssembler taken = take(context, offsets);
    boolean embedsStoredText = plan.partial != null && omitsEmbeddedText(taken);
    CompletableFuture<Map<PartitionId, RowList>> merged =
        plan.partial == null
            ? CompletableFuture.completedFuture(Map.of())
            : merger.merge(
                context,
                guarantee,
                new Input(collection, partition, taken, replaced),
                plan.partial);
    return merged.thenCompose(partitions ->
        steps
            .completeRows(context, collection, taken)
            .exceptionallyCompose(failure ->
                CompletableFuture.failedFuture(
                    embedsStoredText ? withoutModelResponse(failure) : failure))
            .thenApply(batch -> {
              if (partitions.size() > 1) {
                context.memory().grow(batch.sizeBytes());
              }
              return plan.onConflict == OnConflict.REPLACE || mayHideRows()
                  ? RowRouter.upserts(collection, partition, replaced, batch, partitions)
                  : RowRouter.inserts(collection, partition, batch);
            }));
  }

  private boolean omitsEmbeddedText(RowAssembler supplied) {
    return collection.schema().functions().stream()
        .filter(function -> function.type() == FunctionType.TEXT_EMBEDDING)
        .map(function -> collection.schema().field(function.inputs().getFirst()))
        .anyMatch(input -> !supplied.has(Objects.requireNonNull(input)));
  }

  /// A model's response may quote a stored text, which a writer need not be allowed to read.
  private Throwable withoutModelResponse(Throwable failure) {
    DbException error = WireStatus.classify(failure);
    if (error.code() != ErrorCode.FUNCTION_FAILED
        && error.code() != ErrorCode.SERVICE_UNAVAILABLE) {
      return failure;
    }
    log.atWarn()
        .addKeyValue("collection", collection.id())
        .addKeyValue("reason", error.getMessage())
        .log("cannot embed the stored texts of a partial update");
    return DbException.withMessageSuffix(
        error.code(), ErrorText.withoutDetails("embedding the stored texts"));
  }

  /// Returns whether a read can miss a row that may reappear: an expired one, or one of a partition
  /// that is being released.
  private boolean mayHideRows() {
    CollectionMeta meta = collection.meta();
    return meta.ttlMs() > 0
        || meta.expiryField() != null
        || (collection.partitionKey() == null && meta.partitions().size() > 1);
  }
}
