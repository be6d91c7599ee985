package io.elanus.frontend.accesslog;

import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.rolling.RollingFileAppender;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.time.Clock;
import io.elanus.frontend.log.LogQueue;
import io.elanus.frontend.log.LogSink;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.function.Consumer;

/// Writes access log lines to a rolling file, or to standard output if no file name is configured.
/// Callers never block; [LogQueue] describes which lines are dropped instead.
///
/// Thread-safe.
public final class AccessLogWriter implements Consumer<String>, AutoCloseable {
  private final WorkPool writer;
  private final LogSink sink;
  private final LogQueue queue;

  /// Opens the log, creating its directory if necessary.
  ///
  /// @param writer a single thread that performs the blocking writes; closed by [#close]
  /// @param capacityBytes the limit on the lines that wait for `writer`
  /// @throws IOException if the file cannot be opened
  public AccessLogWriter(
      AccessLogConfig.Output config, WorkPool writer, int capacityBytes, Clock clock)
      throws IOException {
    this.writer = writer;
    this.sink =
        new LogSink(
            "access log",
            _ ->
                config.fileName().isEmpty()
                    ? new ConsoleAppender<>()
                    : fileAppender(config, clock));
    sink.checkError();
    this.queue = new LogQueue(writer, capacityBytes, sink::write);
  }

  private static RollingFileAppender<byte[]> fileAppender(
      AccessLogConfig.Output config, Clock clock) {
    AccessLogRollingPolicy policy = new AccessLogRollingPolicy(config, clock);
    policy.start();
    RollingFileAppender<byte[]> file = new RollingFileAppender<>();
    file.setRollingPolicy(policy);
    return file;
  }

  @Override
  public void accept(String line) {
    queue.add((line + "\n").getBytes(StandardCharsets.UTF_8));
  }

  /// Writes the queued lines and closes the file, waiting a bounded time for both.
  @Override
  public void close() {
    writer.execute(sink::close);
    writer.close();
  }
}
