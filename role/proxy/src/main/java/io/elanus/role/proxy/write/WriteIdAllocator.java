package io.elanus.role.proxy.write;

import io.elanus.base.id.PChannel;
import io.elanus.wire.message.WriteHeader;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TsoService;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/// Names the writes of this process, so that a channel knows one that comes again.
///
/// Thread-safe: guarded by `this`; nothing is called under the lock.
final class WriteIdAllocator {
  private final TsoService tso;
  private final TreeMap<PChannel, Sequences> channels = new TreeMap<>();
  private volatile long writerId;

  /// Of one channel: the last number given, and those that are not settled.
  private static final class Sequences {
    long last;
    final TreeSet<Long> unsettled = new TreeSet<>();
  }

  WriteIdAllocator(TsoService tso) {
    this.tso = tso;
  }

  /// The name of a write to `pchannel`, which counts as unsettled until [#end]. The first one waits
  /// for the coordinator.
  CompletableFuture<WriteHeader> begin(CallContext context, PChannel pchannel) {
    return writerId != 0
        ? CompletableFuture.completedFuture(begin(writerId, pchannel))
        : tso.allocId(context, new TsoService.AllocId(1))
            .thenApply(range -> begin(range.first(), pchannel));
  }

  /// When several have asked for an id, the one that came first counts.
  private synchronized WriteHeader begin(long id, PChannel pchannel) {
    writerId = writerId == 0 ? id : writerId;
    Sequences sequences = channels.computeIfAbsent(pchannel, _ -> new Sequences());
    sequences.unsettled.add(++sequences.last);
    return new WriteHeader(writerId, sequences.last, sequences.unsettled.first());
  }

  /// The write will not be tried again.
  synchronized void end(PChannel pchannel, WriteHeader write) {
    Objects.requireNonNull(channels.get(pchannel)).unsettled.remove(write.sequence());
  }
}
