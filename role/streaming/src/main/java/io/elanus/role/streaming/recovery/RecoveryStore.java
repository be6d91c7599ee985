package io.elanus.role.streaming.recovery;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.log.Gap;
import io.elanus.engine.storage.meta.Compare;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.RangeResult;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.TxnSplitter;
import io.elanus.role.streaming.shard.ChannelState;
import io.elanus.wire.codec.WireJson;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.Iterator;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;

/// Persists the checkpoints of one PChannel in the metadata store. Every write is conditional on
/// the owner key, which fences previous owners.
///
/// | Key | Value |
/// | --- | --- |
/// | `streaming/<pchannel>/owner` | the owner's term in decimal |
/// | `streaming/<pchannel>/state` | [ChannelState.Snapshot] as gzipped JSON |
/// | `streaming/<pchannel>/receipts/<tick>` | encoded [OwnedReceipt]s up to that tick |
/// | `streaming/<pchannel>/flush/<vchannel>` | [FlushPoint] as JSON |
/// | `streaming/<pchannel>/gaps` | the [Gap]s that repairs have given up, as JSON |
///
/// Thread-safe.
public final class RecoveryStore {
  private static final int CLAIM_ATTEMPTS = 8;
  private static final int RECEIPT_CHUNK_BYTES = 256 << 10;
  private static final String RECEIPTS = "receipts/";
  private static final String GAPS = "gaps";

  private final MetaStore meta;
  private final PChannel pchannel;
  private final long term;
  private final String prefix;
  private final byte[] owner;

  /// Creates the store for one term. Writes succeed only after [#claim()].
  public RecoveryStore(MetaStore meta, PChannel pchannel, long term) {
    this.meta = meta;
    this.pchannel = pchannel;
    this.term = term;
    this.prefix = "streaming/" + pchannel.name() + "/";
    this.owner = Long.toString(term).getBytes(StandardCharsets.UTF_8);
  }

  /// The persisted state, flush points, receipts and gaps of a PChannel; all are empty for a new
  /// one.
  public record Checkpoint(
      ChannelState.Snapshot state,
      SortedMap<VChannel, FlushPoint> flushPoints,
      List<OwnedReceipt> receipts,
      List<Gap> gaps) {}

  /// Claims ownership for this term and reads the last checkpoint. Fails with CHANNEL_NOT_AVAILABLE
  /// if a higher term owns the channel.
  public CompletableFuture<Checkpoint> claim() {
    return claim(CLAIM_ATTEMPTS).thenCompose(_ -> read());
  }

  /// Reads the last checkpoint without claiming the channel.
  public CompletableFuture<Checkpoint> read() {
    return meta.range(KeyRange.prefix(prefix)).thenApply(this::decode);
  }

  /// Sets the owner key by compare-and-set, retrying a lost race up to `attempts` times.
  private CompletableFuture<Boolean> claim(int attempts) {
    String key = prefix + "owner";
    return meta.get(key)
        .thenCompose(found -> {
          Txn.Builder txn = Txn.builder();
          if (found.isPresent()) {
            KeyValue entry = found.get();
            long stored = Long.parseLong(new String(entry.value(), StandardCharsets.UTF_8));
            if (stored > term) {
              throw fenced("term " + stored + " owns it");
            }
            if (stored == term) {
              return CompletableFuture.completedFuture(true);
            }
            txn.ifModRevision(key, entry.modRevision());
          } else {
            txn.ifAbsent(key);
          }
          return meta.txn(txn.put(key, owner).build())
              .thenCompose(result -> {
                if (result.succeeded()) {
                  return CompletableFuture.completedFuture(true);
                }
                if (attempts == 0) {
                  throw fenced("its owner keeps changing");
                }
                return claim(attempts - 1);
              });
        });
  }

  private Checkpoint decode(RangeResult range) {
    ChannelState.Snapshot state = ChannelState.Snapshot.EMPTY;
    SortedMap<VChannel, FlushPoint> points = new TreeMap<>();
    List<OwnedReceipt> receipts = new ArrayList<>();
    List<Gap> gaps = List.of();
    for (KeyValue entry : range.entries()) {
      String name = entry.key().substring(prefix.length());
      if (name.equals("state")) {
        state = WireJson.read(decompress(entry.value()), ChannelState.Snapshot.class);
      } else if (name.equals(GAPS)) {
        gaps = List.of(WireJson.read(entry.value(), Gap[].class));
      } else if (name.startsWith("flush/")) {
        FlushPoint point = WireJson.read(entry.value(), FlushPoint.class);
        points.put(point.vchannel(), point);
      } else if (name.startsWith(RECEIPTS)) {
        for (ByteReader in = new ByteReader(entry.value()); in.remaining() > 0; ) {
          receipts.add(OwnedReceipt.readFrom(in));
        }
      }
    }
    return new Checkpoint(state, points, receipts, gaps);
  }

  /// Fails with CHANNEL_NOT_AVAILABLE if ownership was lost.
  public CompletableFuture<Void> checkOwnership() {
    return write(Txn.builder().build());
  }

  /// Persists the sequencer's state. Fails with CHANNEL_NOT_AVAILABLE if ownership was lost.
  public CompletableFuture<Void> saveState(ChannelState.Snapshot state) {
    return write(Txn.put(prefix + "state", compress(WireJson.write(state))));
  }

  /// Persists a state together with the gaps without which it was derived.
  public CompletableFuture<Void> saveState(ChannelState.Snapshot state, List<Gap> gaps) {
    Txn.Builder txn = Txn.builder().put(prefix + "state", compress(WireJson.write(state)));
    return write(
        (gaps.isEmpty() ? txn.delete(prefix + GAPS) : txn.put(prefix + GAPS, WireJson.write(gaps)))
            .build());
  }

  /// Compresses a snapshot. With thousands of collections the JSON exceeds etcd's 1.5 MB limit, but
  /// similar schemas compress about twentyfold.
  private static byte[] compress(byte[] json) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (GZIPOutputStream gzip = new GZIPOutputStream(out)) {
      gzip.write(json);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return out.toByteArray();
  }

  private static byte[] decompress(byte[] stored) {
    try (GZIPInputStream gzip = new GZIPInputStream(new ByteArrayInputStream(stored))) {
      return gzip.readAllBytes();
    } catch (IOException e) {
      throw DbException.withMessageSuffix(
              ErrorCode.DATA_INTEGRITY, "cannot decompress the channel state: " + e.getMessage())
          .causedBy(e);
    }
  }

  /// Persists flush points and deletes those of dropped VChannels, possibly in several
  /// transactions. Fails with CHANNEL_NOT_AVAILABLE if ownership was lost.
  public CompletableFuture<Void> saveFlushPoints(List<FlushPoint> points, List<VChannel> dropped) {
    Txn.Builder all = Txn.builder();
    points.forEach(point -> all.put(flushKey(point.vchannel()), WireJson.write(point)));
    dropped.forEach(vchannel -> all.delete(flushKey(vchannel)));
    return Futures.allOf(TxnSplitter.split(all.build(), Txn.builder().build()), this::write);
  }

  /// Writes the chunks in order, so that the stored receipts never have a gap. Each atomically
  /// replaces the chunks that end within its range of ticks.
  CompletableFuture<Void> saveReceipts(IdempotencyWindow.Changes changes) {
    CompletableFuture<Void> saved = deleteReceiptsBefore(changes.oldest());
    String previousKey = receiptsKey(changes.after());
    for (Iterator<OwnedReceipt> rest = changes.added().iterator(); rest.hasNext(); ) {
      ByteWriter chunk = new ByteWriter(1024);
      OwnedReceipt last;
      do {
        last = rest.next();
        last.writeTo(chunk);
      } while (rest.hasNext() && chunk.size() < RECEIPT_CHUNK_BYTES);
      String key = receiptsKey(last.receipt().tick());
      KeyRange between = new KeyRange(previousKey + "/", key);
      Txn replace = Txn.builder().put(key, chunk.toArray()).delete(between).build();
      saved = saved.thenCompose(_ -> write(replace));
      previousKey = key;
    }
    return saved;
  }

  /// Deletes the chunks whose receipts are all older than `tick`.
  public CompletableFuture<Void> deleteReceiptsBefore(HybridTs tick) {
    return write(Txn.builder().delete(new KeyRange(prefix + RECEIPTS, receiptsKey(tick))).build());
  }

  private String receiptsKey(HybridTs tick) {
    return prefix + RECEIPTS + HexFormat.of().toHexDigits(tick.value());
  }

  private String flushKey(VChannel vchannel) {
    return prefix + "flush/" + vchannel.name();
  }

  private CompletableFuture<Void> write(Txn changes) {
    List<Compare> isOwner = List.of(new Compare.Value(prefix + "owner", owner));
    return meta.txn(new Txn(isOwner, changes.puts(), changes.deletes()))
        .thenAccept(result -> {
          if (!result.succeeded()) {
            throw fenced("another term owns it");
          }
        });
  }

  private DbException fenced(String reason) {
    return DbException.withMessageSuffix(
        ErrorCode.CHANNEL_NOT_AVAILABLE, pchannel + " at term " + term + ": " + reason);
  }
}
