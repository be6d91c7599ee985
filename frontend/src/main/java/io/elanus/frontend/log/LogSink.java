package io.elanus.frontend.log;

import ch.qos.logback.core.Context;
import ch.qos.logback.core.ContextBase;
import ch.qos.logback.core.OutputStreamAppender;
import ch.qos.logback.core.encoder.EncoderBase;
import ch.qos.logback.core.status.Status;
import ch.qos.logback.core.status.StatusListener;
import java.io.IOException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Writes encoded lines with a Logback appender, which it reopens after a failure.
///
/// The appender uses only `logback-core`, in a private context, so it is independent of the SLF4J
/// binding and logging configuration of an application that embeds Elanus.
///
/// Confined to the writer of a [LogQueue] after construction.
public final class LogSink implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(LogSink.class);

  private final String name;
  private final Function<Context, OutputStreamAppender<byte[]>> appenders;
  private OutputStreamAppender<byte[]> appender;

  /// The last error of the appender, which reports errors as statuses instead of throwing.
  private @Nullable Status error;

  /// Opens the destination. If that fails, each write tries again.
  ///
  /// @param name the name of the log in messages
  /// @param appenders creates an appender that has no encoder and is not started
  public LogSink(String name, Function<Context, OutputStreamAppender<byte[]>> appenders) {
    this.name = name;
    this.appenders = appenders;
    this.appender = startAppender();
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
    OutputStreamAppender<byte[]> created = appenders.apply(context);
    created.setName(name);
    created.setContext(context);
    created.setEncoder(new IdentityEncoder());
    created.start();
    return created;
  }

  /// Throws the error of the last attempt to open or write, if it failed.
  public void checkError() throws IOException {
    if (error != null) {
      throw new IOException(describe(error), error.getThrowable());
    }
  }

  /// Writes `bytes` and returns whether that succeeded. Only the first failure in a row is logged.
  public boolean write(byte[] bytes) {
    boolean wasFailing = error != null;
    if (wasFailing) {
      // Logback's own recovery discards lines silently while it backs off, so reopen instead.
      appender.stop();
      appender = startAppender();
    }
    appender.doAppend(bytes);
    if (error != null && !wasFailing) {
      log.atWarn().addKeyValue("error", describe(error)).log("failed to write the {}", name);
    }
    return error == null;
  }

  private static String describe(Status status) {
    return status.getMessage() + (status.getThrowable() == null ? "" : " " + status.getThrowable());
  }

  @Override
  public void close() {
    appender.stop();
  }

  /// Lines are encoded in advance, because the queue and the rolling policy need their size.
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
