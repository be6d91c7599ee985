package io.elanus.dist;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.filter.ThresholdFilter;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.turbo.TurboFilter;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.Context;
import ch.qos.logback.core.OutputStreamAppender;
import ch.qos.logback.core.encoder.Encoder;
import ch.qos.logback.core.encoder.LayoutWrappingEncoder;
import ch.qos.logback.core.rolling.FixedWindowRollingPolicy;
import ch.qos.logback.core.rolling.RollingFileAppender;
import ch.qos.logback.core.rolling.SizeBasedTriggeringPolicy;
import ch.qos.logback.core.spi.FilterReply;
import ch.qos.logback.core.util.FileSize;
import io.elanus.base.loop.SystemThreads;
import io.elanus.frontend.log.LogQueue;
import io.elanus.frontend.log.LogSink;
import io.elanus.server.management.LogLevel;
import io.elanus.server.node.StandbyWarmup;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.slf4j.Marker;

/// Configures Logback programmatically, which is faster at startup than parsing a file.
///
/// A standalone server logs warnings to stderr and everything to `logs/elanus.log` in its data
/// directory (four files of 16 MB). A cluster process logs everything to stderr. The level is INFO
/// unless [LogConfig] sets another. Commands without settings read its variable.
///
/// A server queues its output to the file and to stderr, so that neither a stalled disk nor a
/// blocked pipe stops the threads that log.
///
/// Confined to the main thread, except for [#flush].
final class Logging {
  /// Libraries that are limited to WARN.
  private static final List<String> VERBOSE_LIBRARIES =
      List.of("io.netty", "io.grpc", "io.vertx", "io.etcd", "org.apache.kafka", "software.amazon");

  private static final long FLUSH_TIMEOUT_SECONDS = 3;

  private static final List<LogQueue> queues = new CopyOnWriteArrayList<>();

  private Logging() {}

  /// Creates a queue with a thread of its own, which outlives the server and its thread pools.
  private static LogQueue newQueue(Predicate<byte[]> destination) {
    SystemThreads threads = new SystemThreads("elanus", (_, fault) -> fault.printStackTrace());
    LogQueue queue =
        new LogQueue(
            threads.pool("log", /* threads= */ 1, /* queueBound= */ 1),
            LogQueue.DEFAULT_CAPACITY_BYTES,
            destination);
    queues.add(queue);
    return queue;
  }

  /// Replaces `System.err` with a stream that never blocks. This also covers libraries that bypass
  /// SLF4J, such as gRPC, which logs through `java.util.logging` on its event loops.
  static void makeStderrAsynchronous() {
    PrintStream stderr = System.err;
    LogQueue queue =
        newQueue(bytes -> {
          stderr.write(bytes, 0, bytes.length);
          return true;
        });
    System.setErr(
        new PrintStream(new QueueStream(queue), /* autoFlush= */ false, stderr.charset()));
  }

  /// Waits for up to three seconds until the queued lines are written. Call this before exiting.
  static void flush() {
    CompletableFuture.allOf(
            queues.stream().map(LogQueue::flushed).toArray(CompletableFuture[]::new))
        .completeOnTimeout(null, FLUSH_TIMEOUT_SECONDS, TimeUnit.SECONDS)
        .join();
  }

  /// Queues each write as one line, which is how appenders and `println` write.
  private static final class QueueStream extends OutputStream {
    private final LogQueue queue;

    QueueStream(LogQueue queue) {
      this.queue = queue;
    }

    @Override
    public void write(int b) {
      queue.add(new byte[] {(byte) b});
    }

    @Override
    public void write(byte[] bytes, int offset, int length) {
      queue.add(Arrays.copyOfRange(bytes, offset, offset + length));
    }
  }

  /// Suppresses the INFO messages of the temporary server in a [StandbyWarmup].
  private static final class WarmupFilter extends TurboFilter {
    @Override
    public FilterReply decide(
        @Nullable Marker marker,
        Logger logger,
        Level level,
        @Nullable String format,
        Object @Nullable [] arguments,
        @Nullable Throwable thrown) {
      return level == Level.INFO
              && Thread.currentThread().getName().startsWith(StandbyWarmup.THREAD_PREFIX)
          ? FilterReply.DENY
          : FilterReply.NEUTRAL;
    }
  }

  /// Sends warnings and errors to stderr. Call this before anything logs.
  static void toConsole() {
    toConsole(Level.WARN);
  }

  /// Sends all enabled levels to stderr, for an external log collector.
  static void allToConsole() {
    toConsole(Level.TRACE);
  }

  private static void toConsole(Level threshold) {
    LoggerContext context = context();
    context.reset();
    Logger root = root(context);
    String level = System.getenv("ELANUS_LOG_LEVEL");
    root.setLevel(
        Level.toLevel(level == null ? "INFO" : level.toUpperCase(Locale.ROOT), Level.INFO));
    for (String library : VERBOSE_LIBRARIES) {
      context.getLogger(library).setLevel(Level.WARN);
    }
    // These log each failed attempt several times, and a warning for every upload. What matters
    // arrives as an exception.
    context.getLogger("com.azure").setLevel(Level.OFF);
    context.getLogger("com.microsoft.aad").setLevel(Level.OFF);
    // It logs a stack trace for an invalid line of a .gitignore file, which Git ignores silently.
    context.getLogger("org.eclipse.jgit.ignore").setLevel(Level.OFF);
    context.addTurboFilter(new WarmupFilter());
    ConsoleAppender<ILoggingEvent> console = new ConsoleAppender<>();
    console.setContext(context);
    console.setTarget("System.err");
    console.setEncoder(encoder(context));
    ThresholdFilter filter = new ThresholdFilter();
    filter.setLevel(threshold.toString());
    filter.start();
    console.addFilter(filter);
    console.start();
    root.addAppender(console);
  }

  static void configure(LogConfig config) {
    root(context()).setLevel(Level.toLevel(config.level(), Level.ERROR));
  }

  /// Adds the log file. The caller must hold the data directory's lock.
  static void toFile(Path data) {
    LoggerContext context = context();
    LogSink file = new LogSink("server log", own -> file(own, data.resolve("logs")));
    OutputStreamAppender<ILoggingEvent> appender = new OutputStreamAppender<>();
    appender.setContext(context);
    appender.setEncoder(encoder(context));
    appender.setOutputStream(new QueueStream(newQueue(file::write)));
    appender.start();
    root(context).addAppender(appender);
  }

  /// Returns the control of the root logger's level.
  static LogLevel level() {
    return new LogLevel() {
      @Override
      public String get() {
        return root(context()).getLevel().toString().toLowerCase(Locale.ROOT);
      }

      @Override
      public boolean set(String level) {
        boolean isKnown =
            List.of("debug", "info", "warn", "error").contains(level.toLowerCase(Locale.ROOT));
        if (isKnown) {
          root(context()).setLevel(Level.toLevel(level));
        }
        return isKnown;
      }
    };
  }

  private static LoggerContext context() {
    return (LoggerContext) LoggerFactory.getILoggerFactory();
  }

  private static Logger root(LoggerContext context) {
    return context.getLogger(org.slf4j.Logger.ROOT_LOGGER_NAME);
  }

  private static RollingFileAppender<byte[]> file(Context context, Path directory) {
    RollingFileAppender<byte[]> file = new RollingFileAppender<>();
    file.setContext(context);
    file.setFile(directory.resolve("elanus.log").toString());
    FixedWindowRollingPolicy rolling = new FixedWindowRollingPolicy();
    rolling.setContext(context);
    rolling.setParent(file);
    rolling.setFileNamePattern(directory.resolve("elanus.%i.log").toString());
    rolling.setMinIndex(1);
    rolling.setMaxIndex(3);
    rolling.start();
    SizeBasedTriggeringPolicy<byte[]> size = new SizeBasedTriggeringPolicy<>();
    size.setContext(context);
    size.setMaxFileSize(FileSize.valueOf("16MB"));
    size.start();
    file.setRollingPolicy(rolling);
    file.setTriggeringPolicy(size);
    return file;
  }

  private static Encoder<ILoggingEvent> encoder(LoggerContext context) {
    LogLayout layout = new LogLayout();
    layout.setContext(context);
    layout.start();
    LayoutWrappingEncoder<ILoggingEvent> encoder = new LayoutWrappingEncoder<>();
    encoder.setContext(context);
    encoder.setLayout(layout);
    encoder.start();
    return encoder;
  }
}
