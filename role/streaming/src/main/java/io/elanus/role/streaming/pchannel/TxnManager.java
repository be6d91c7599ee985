package io.elanus.role.streaming.pchannel;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Threads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.time.Timers;
import io.elanus.role.streaming.memory.WalMemory;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.StreamingService.AppendRequest;
import io.elanus.wire.service.StreamingService.AppendResponse;
import io.elanus.wire.service.TxnService;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Buffers the open transactions of a PChannel in memory (rule W-07). A commit is a single append,
/// so each transaction is contiguous in the log and readers, checkpoints and recovery never
/// encounter an open one. See docs/internals/decisions/0007-transaction-buffering.md.
///
/// Thread-safe: guarded by `lock`.
final class TxnManager implements TxnService {
  private static final Duration MAX_KEEPALIVE = Duration.ofMinutes(10);

  private final long term;
  private final Threads threads;
  private final SequencerConfig config;
  private final Reservation reservation;
  private final long maxBytes;
  private final BiFunction<CallContext, AppendRequest, CompletableFuture<AppendResponse>> appender;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final TreeMap<Long, Session> sessions = new TreeMap<>();

  @GuardedBy("lock")
  private int nextSequence;

  @GuardedBy("lock")
  private @Nullable DbException closed;

  /// Creates a manager for one ownership term.
  ///
  /// @param term forms the high bits of transaction ids, which makes them unique across owners
  /// @param appender appends a committed transaction to the log
  TxnManager(
      long term,
      Threads threads,
      SequencerConfig config,
      WalMemory memory,
      BiFunction<CallContext, AppendRequest, CompletableFuture<AppendResponse>> appender) {
    this.term = term;
    this.threads = threads;
    this.config = config;
    this.reservation = memory.budget().pool(MemoryUse.WAL).open("open transactions");
    this.maxBytes = memory.maxAppendBytes();
    this.appender = appender;
  }

  /// An open transaction.
  private static final class Session {
    final VChannel vchannel;
    final Duration keepalive;
    final List<WalMessage> messages = new ArrayList<>();
    long bytes;
    long expiresAtNanos;
    Timers.@Nullable Cancellable timer;

    Session(VChannel vchannel, Duration keepalive) {
      this.vchannel = vchannel;
      this.keepalive = keepalive;
    }
  }

  @Override
  public CompletableFuture<TxnBegun> beginTxn(CallContext context, BeginTxn request) {
    Duration requested = request.keepalive();
    if (requested.isNegative() || requested.compareTo(MAX_KEEPALIVE) > 0) {
      return CompletableFuture.failedFuture(
          DbException.invalid("keepalive", "at most " + MAX_KEEPALIVE, requested));
    }
    Session session =
        new Session(request.vchannel(), requested.isZero() ? config.txnKeepalive() : requested);
    synchronized (lock) {
      if (closed != null) {
        return CompletableFuture.failedFuture(closed);
      }
      long id = term << 32 | nextSequence++;
      sessions.put(id, session);
      renew(session);
      scheduleExpiry(id, session, session.keepalive);
      return CompletableFuture.completedFuture(
          new TxnBegun(session.vchannel, id, session.keepalive));
    }
  }

  @Override
  public CompletableFuture<Done> appendToTxn(CallContext context, TxnMessages request) {
    AppendRequest part =
        new AppendRequest(request.vchannel(), request.messages(), /* atomic= */ true);
    long size = PendingAppend.sizeOf(part);
    try {
      AppendValidator.checkTxnPart(part);
      synchronized (lock) {
        Session session = find(request.vchannel(), request.txnId());
        long bytes = reservation.bytes();
        if (bytes + size > maxBytes || !reservation.tryGrow(size)) {
          throw DbException.withMessagePrefix(
              ErrorCode.TOO_MANY_REQUESTS,
              "open transactions of "
                  + request.vchannel().pchannel()
                  + " hold "
                  + bytes
                  + " bytes, the most that "
                  + MemoryBudget.SETTING
                  + " allows now");
        }
        session.messages.addAll(request.messages());
        session.bytes += size;
        renew(session);
      }
    } catch (DbException e) {
      return CompletableFuture.failedFuture(e);
    }
    return CompletableFuture.completedFuture(Done.INSTANCE);
  }

  @Override
  public CompletableFuture<AppendResponse> commitTxn(CallContext context, EndTxn request) {
    Session session;
    try {
      synchronized (lock) {
        session = find(request.vchannel(), request.txnId());
        remove(request.txnId(), session);
      }
    } catch (DbException e) {
      return CompletableFuture.failedFuture(e);
    }
    if (session.messages.isEmpty()) {
      return CompletableFuture.completedFuture(new AppendResponse(List.of()));
    }
    return appender.apply(
        context, new AppendRequest(session.vchannel, session.messages, /* atomic= */ true));
  }

  @Override
  public CompletableFuture<Done> rollbackTxn(CallContext context, EndTxn request) {
    synchronized (lock) {
      Session session = sessions.get(request.txnId());
      if (session != null && session.vchannel.equals(request.vchannel())) {
        remove(request.txnId(), session);
      }
    }
    return CompletableFuture.completedFuture(Done.INSTANCE);
  }

  /// Aborts the open transactions of `vchannel`, after a message that is exclusive on it.
  void abort(VChannel vchannel) {
    abortIf(session -> session.vchannel.equals(vchannel));
  }

  /// Aborts all open transactions, after a message that is exclusive on the PChannel.
  void abortAll() {
    abortIf(_ -> true);
  }

  /// Aborts all open transactions and rejects new ones with `reason`.
  void close(DbException reason) {
    synchronized (lock) {
      closed = reason;
    }
    abortIf(_ -> true);
  }

  private void abortIf(Predicate<Session> filter) {
    synchronized (lock) {
      for (Long id : List.copyOf(sessions.keySet())) {
        Session session = sessions.get(id);
        if (session != null && filter.test(session)) {
          remove(id, session);
        }
      }
    }
  }

  @GuardedBy("lock")
  private Session find(VChannel vchannel, long id) {
    Session session = sessions.get(id);
    if (session == null || !session.vchannel.equals(vchannel)) {
      if (closed != null) {
        throw closed;
      }
      throw DbException.withMessageSuffix(
          ErrorCode.CANCELED,
          "transaction "
              + id
              + " is not open on "
              + vchannel
              + ": it has finished, expired, or was aborted by DDL or a channel reassignment;"
              + " begin a new one");
    }
    return session;
  }

  @GuardedBy("lock")
  private void remove(long id, Session session) {
    sessions.remove(id);
    reservation.shrink(session.bytes);
    if (session.timer != null) {
      session.timer.cancel();
    }
  }

  @GuardedBy("lock")
  private void renew(Session session) {
    session.expiresAtNanos = threads.clock().nanoTime() + session.keepalive.toNanos();
  }

  @GuardedBy("lock")
  private void scheduleExpiry(long id, Session session, Duration delay) {
    session.timer = threads.timers().after(delay, Runnable::run, () -> checkExpiry(id, session));
  }

  /// Removes an expired transaction, or reschedules the check if it was renewed meanwhile.
  private void checkExpiry(long id, Session session) {
    synchronized (lock) {
      if (sessions.get(id) != session) {
        return;
      }
      long remainingNanos = session.expiresAtNanos - threads.clock().nanoTime();
      if (remainingNanos > 0) {
        scheduleExpiry(id, session, Duration.ofNanos(remainingNanos));
      } else {
        remove(id, session);
      }
    }
  }
}
