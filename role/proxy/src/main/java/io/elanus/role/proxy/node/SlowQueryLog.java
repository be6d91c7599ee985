package io.elanus.role.proxy.node;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.time.Clock;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SlowQuery;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.spi.LoggingEventBuilder;

/// Logs slow reads and writes, and keeps the most recent ones for the management port.
///
/// Thread-safe: guarded by `this`.
final class SlowQueryLog {
  private static final Logger log = LoggerFactory.getLogger(SlowQueryLog.class);
  private static final int CAPACITY = 100;
  private static final int MAX_TEXT_LENGTH = 256;

  private final Clock clock;

  @GuardedBy("this")
  private final ArrayDeque<SlowQuery> recent = new ArrayDeque<>();

  SlowQueryLog(Clock clock) {
    this.clock = clock;
  }

  /// Returns the target of a read in the form in which it is logged.
  static SlowQuery.Target targetOf(ReadTarget target, int nq) {
    return new SlowQuery.Target(
        shorten(target.database()), shorten(target.collection()), shorten(target.filter()), nq);
  }

  /// Returns the target of a write in the form in which it is logged.
  static SlowQuery.Target targetOf(WriteRequest write) {
    String filter =
        switch (write) {
          case WriteRequest.Delete delete -> delete.expression();
          case WriteRequest.Update update -> update.filter();
          case WriteRequest.Insert _, WriteRequest.Upsert _ -> "";
        };
    return new SlowQuery.Target(
        shorten(write.database()), shorten(write.collection()), shorten(filter), /* nq= */ 0);
  }

  /// Also replaces control characters, with which a client could forge log lines.
  static String shorten(String text) {
    String head =
        text.length() <= MAX_TEXT_LENGTH ? text : text.substring(0, MAX_TEXT_LENGTH) + "…";
    return head.replaceAll("\\p{Cntrl}", " ");
  }

  /// Records a request. If a read timed out, its error message contains the guarantee timestamp.
  void add(
      String operation,
      CallContext context,
      SlowQuery.Target target,
      Duration elapsed,
      ReadResponse.@Nullable Wait longestWait,
      @Nullable Throwable failure) {
    SlowQuery query =
        new SlowQuery(
            clock.wallMs(),
            shorten(context.requestId()),
            context.caller().user(),
            operation,
            target,
            elapsed.toMillis(),
            longestWait == null ? 0 : longestWait.us() / 1000,
            failure == null
                ? ""
                : shorten(String.valueOf(WireStatus.classify(failure).getMessage())));
    synchronized (this) {
      recent.addFirst(query);
      if (recent.size() > CAPACITY) {
        recent.removeLast();
      }
    }
    LoggingEventBuilder line =
        log.atWarn()
            .addKeyValue("operation", operation)
            .addKeyValue("request", query.request())
            .addKeyValue("tookMs", query.tookMs());
    if (longestWait != null) {
      line =
          line.addKeyValue("waitedMs", query.waitedMs())
              .addKeyValue("vchannel", longestWait.vchannel())
              .addKeyValue("forTick", longestWait.tick());
    }
    if (failure != null) {
      line = line.addKeyValue("error", query.error());
    }
    if (!query.user().isEmpty()) {
      line = line.addKeyValue("user", query.user());
    }
    line.addKeyValue("database", target.database())
        .addKeyValue("collection", target.collection())
        .addKeyValue("nq", target.nq())
        .addKeyValue("filter", target.filter())
        .log("slow request");
  }

  /// Returns the retained requests, newest first.
  synchronized List<SlowQuery> recent() {
    return List.copyOf(recent);
  }
}
