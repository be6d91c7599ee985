package io.elanus.frontend.accesslog;

import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.ContextBase;
import ch.qos.logback.core.OutputStreamAppender;
import ch.qos.logback.core.encoder.EncoderBase;
import ch.qos.logback.core.rolling.RollingFileAppender;
import ch.qos.logback.core.status.Status;
import ch.qos.logback.core.status.StatusListener;
import io.elanus.base.loop.Loop;
import io.elanus.base.time.Clock;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Writes access log lines to a rolling file, or to standard output if no file name is configured.
///
/// Callers never block. A line is dropped if the queue is full or the write fails, and the number
/// of dropped lines is written before the next line.
///
/// The appender uses only `logback-core`, in a private context, so it is independent of the SLF4J
/// binding and logging configuration of an application that embeds Elanus.
///
/// Thread-safe. The appender is confined to the loop.
public final class AccessLogWriter implements Consumer<String>, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(AccessLogWriter.class);

  private final AccessLogConfig.Output config;
  private final Loop loop;
  private final Clock clock;
  private final AtomicLong dropped = new AtomicLong();
  private OutputStreamAppender<byte[]> appender;

  /// The last error of the appender, which reports errors as statuses instead of throwing.
  private @Nullable Status error;

  /// Opens the log, creating its directory if necessary.
  ///
  /// @param loop performs the blocking writes; its capacity bounds the queue. Closed by [#close].
  /// @throws IOException if the file cannot be opened
  public AccessLogWriter(AccessLogConfig.Output config, Loop loop, Clock clock) throws IOException {
    this.config = config;
    this.loop = loop;
    this.clock = clock;
    this.appender = startAppender();
    if (error != null) {
      throw new IOException(describe(error), error.getThrowable());
    }
  }

  private OutputStreamAppender<byte[]> startAppender() {
    error = null;
    ContextBase context = new ContextBase();
    StatusListener listener =
        status -> {
          if (status.getLevel() == Status.ERROR) {
            error = status;
          }
        };
    context.getStatusManager().add(listener);
    OutputStreamAppender<byte[]> created =
        config.fileName().isEmpty() ? new ConsoleAppender<>() : fileAppender(config, clock);
    created.setName("access-log");
    created.setContext(context);
    created.setEncoder(new IdentityEncoder());
    created.start();
    return created;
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
    try {
      loop.execute(() -> append(line));
    } catch (RejectedExecutionException e) {
      dropped.incrementAndGet();
    }
  }

  private void append(String line) {
    boolean wasFailing = error != null;
    if (wasFailing) {
      // Logback's own recovery discards lines silently while it backs off, so reopen instead.
      appender.stop();
      appender = startAppender();
    }
    long missing = dropped.getAndSet(0);
    String text = (missing == 0 ? "" : missing + " lines dropped\n") + line + "\n";
    appender.doAppend(text.getBytes(StandardCharsets.UTF_8));
    if (error != null) {
      dropped.addAndGet(missing + 1);
      if (!wasFailing) {
        log.atWarn().addKeyValue("error", describe(error)).log("failed to write the access log");
      }
    }
  }

  private static String describe(Status status) {
    return status.getMessage() + (status.getThrowable() == null ? "" : " " + status.getThrowable());
  }

  /// Writes the queued lines and closes the file.
  @Override
  public void close() {
    loop.close();
    appender.stop();
  }

  /// Lines are encoded in advance, because the rolling policy needs their size.
  private static final class IdentityEncoder extends EncoderBase<byte[]> {
    @Override
    public byte[] encode(byte[] line) {
      return line;
    }

    @Override
    public byte[] headerBytes() {
      return new byte[0];
    }

    @Override
    public byte[] footerBytes() {
      return new byte[0];
    }
  }
}
