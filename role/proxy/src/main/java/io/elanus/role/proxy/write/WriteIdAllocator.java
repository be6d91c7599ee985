package io.elanus.role.proxy.write;

import io.elanus.base.id.PChannel;
import io.elanus.wire.message.WriteHeader;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TsoService;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/// Assigns each write a writer id and a per-PChannel sequence number, so that channels can
/// deduplicate retries. The scheme resembles Kafka's idempotent producer.
///
/// Thread-safe. State is guarded by `this`, and no service is called under the lock.
final class WriteIdAllocator {
  private final TsoService tso;
  private final TreeMap<PChannel, Sequences> channels = new TreeMap<>();

  /// Identifies this proxy process; 0 until the first write.
  private volatile long writerId;

  /// The last sequence number of one PChannel, and the numbers of its writes that may still be
  /// retried.
  private static final class Sequences {
    long last;
    final TreeSet<Long> unsettled = new TreeSet<>();
  }

  WriteIdAllocator(TsoService tso) {
    this.tso = tso;
  }

  /// Returns the header of a new write, which is unsettled until [#end]. The first call obtains the
  /// writer id from the coordinator.
  CompletableFuture<WriteHeader> begin(CallContext context, PChannel pchannel) {
    return writerId != 0
        ? CompletableFuture.completedFuture(begin(writerId, pchannel))
        : tso.allocId(context, new TsoService.AllocId(1))
            .thenApply(range -> begin(range.first(), pchannel));
  }

  /// If concurrent first calls each allocated a writer id, the first to arrive wins.
  private synchronized WriteHeader begin(long id, PChannel pchannel) {
    writerId = writerId == 0 ? id : writerId;
    Sequences sequences = channels.computeIfAbsent(pchannel, _ -> new Sequences());
    sequences.unsettled.add(++sequences.last);
    // The oldest unsettled sequence is the low watermark below which the channel may forget writes.
    return new WriteHeader(writerId, sequences.last, sequences.unsettled.first());
  }

  /// Settles a write that will not be retried, which lets the channel discard its result.
  synchronized void end(PChannel pchannel, WriteHeader write) {
    Objects.requireNonNull(channels.get(pchannel)).unsettled.remove(write.sequence());
  }
}
