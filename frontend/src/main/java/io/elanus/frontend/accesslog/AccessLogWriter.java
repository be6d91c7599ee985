package io.elanus.frontend.accesslog;

import io.elanus.base.loop.Loop;
import io.elanus.base.time.Clock;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Appends lines to a file, or to the standard output if it has no name. A file is put aside under
/// the time of its end when it is large or old enough. Whoever logs never waits: when the disk
/// can't follow, lines are left out, and a line says how many.
///
/// Thread-safe: the file is its loop's.
public final class AccessLogWriter implements Consumer<String>, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(AccessLogWriter.class);
  private static final DateTimeFormatter ASIDE =
      DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH-mm-ss.SSS", Locale.ROOT)
          .withZone(ZoneOffset.UTC);

  private final Path path;
  private final AccessLogConfig.Output config;
  private final Loop loop;
  private final Clock clock;
  private final AtomicLong leftOut = new AtomicLong();
  private @Nullable OutputStream out;
  private long sizeBytes;
  private long openedMs;
  private boolean failing;

  /// Opens the file at once.
  ///
  /// @param loop may block, and bounds how many lines wait; closed with this
  public AccessLogWriter(AccessLogConfig.Output config, Loop loop, Clock clock) throws IOException {
    this.config = config;
    this.loop = loop;
    this.clock = clock;
    this.path = Path.of(config.directory(), config.fileName());
    open();
  }

  @Override
  public void accept(String line) {
    try {
      loop.execute(() -> append(line));
    } catch (RejectedExecutionException e) {
      leftOut.incrementAndGet();
    }
  }

  private void append(String line) {
    long missing = leftOut.getAndSet(0);
    String text = (missing == 0 ? "" : missing + " lines left out\n") + line + "\n";
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    try {
      if (isFull(bytes.length)) {
        putAside();
      }
      OutputStream open = out == null ? open() : out;
      open.write(bytes);
      sizeBytes += bytes.length;
      failing = false;
    } catch (IOException e) {
      leftOut.addAndGet(missing + 1);
      if (!failing) {
        failing = true;
        log.atWarn().setCause(e).addKeyValue("file", path).log("access log can't be written");
      }
    }
  }

  private boolean isFile() {
    return !config.fileName().isEmpty();
  }

  private boolean isFull(int more) {
    long ageMs = clock.wallMs() - openedMs;
    return isFile()
        && sizeBytes > 0
        && (sizeBytes + more > ((long) config.maxSizeMb() << 20)
            || (config.maxAge().isPositive() && ageMs >= config.maxAge().toMillis()));
  }

  private void putAside() throws IOException {
    closeFile();
    Files.move(
        path,
        path.resolveSibling(
            config.fileName() + "." + ASIDE.format(Instant.ofEpochMilli(clock.wallMs()))));
  }

  private OutputStream open() throws IOException {
    if (!isFile()) {
      out = System.out;
      return System.out;
    }
    Files.createDirectories(Path.of(config.directory()));
    OutputStream opened =
        Files.newOutputStream(path, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    out = opened;
    sizeBytes = Files.size(path);
    openedMs = clock.wallMs();
    return opened;
  }

  private void closeFile() throws IOException {
    OutputStream open = out;
    out = null;
    if (open != null && isFile()) {
      open.close();
    }
  }

  /// Writes what waits, then closes the file.
  @Override
  public void close() {
    loop.close();
    try {
      closeFile();
    } catch (IOException e) {
      log.atWarn().setCause(e).addKeyValue("file", path).log("access log did not close");
    }
  }
}
