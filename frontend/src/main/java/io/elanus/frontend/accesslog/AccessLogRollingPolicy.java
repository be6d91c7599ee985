package io.elanus.frontend.accesslog;

import ch.qos.logback.core.rolling.RollingPolicyBase;
import ch.qos.logback.core.rolling.TriggeringPolicy;
import io.elanus.base.time.Clock;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Rotates the access log before a line would exceed the size limit, or once the file has reached
/// its maximum age. The old file is renamed to `<name>.<UTC time of rotation>` and never deleted.
///
/// Logback's own policies do not fit the settings: they rotate at calendar boundaries of the system
/// clock, not after an arbitrary age.
///
/// Confined to the writer thread of [AccessLogWriter].
final class AccessLogRollingPolicy extends RollingPolicyBase implements TriggeringPolicy<byte[]> {
  private static final Logger log = LoggerFactory.getLogger(AccessLogRollingPolicy.class);
  private static final DateTimeFormatter SUFFIX =
      DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH-mm-ss.SSS", Locale.ROOT)
          .withZone(ZoneOffset.UTC);

  private final Path path;
  private final long maxSizeBytes;
  private final long maxAgeMs;
  private final Clock clock;
  private long sizeBytes;
  private long openedMs;

  AccessLogRollingPolicy(AccessLogConfig.Output config, Clock clock) {
    this.path = Path.of(config.directory(), config.fileName());
    this.maxSizeBytes = (long) config.maxSizeMb() << 20;
    this.maxAgeMs = config.maxAge().isPositive() ? config.maxAge().toMillis() : Long.MAX_VALUE;
    this.clock = clock;
    this.sizeBytes = path.toFile().length();
    this.openedMs = clock.wallMs();
  }

  @Override
  public String getActiveFileName() {
    return path.toString();
  }

  /// Called by Logback before each line is written, so it also tracks the file size. An empty file
  /// is never rotated.
  @Override
  public boolean isTriggeringEvent(File activeFile, byte[] line) {
    long nowMs = clock.wallMs();
    boolean rotate =
        sizeBytes > 0 && (sizeBytes + line.length > maxSizeBytes || nowMs - openedMs >= maxAgeMs);
    if (rotate) {
      sizeBytes = 0;
      openedMs = nowMs;
    }
    sizeBytes += line.length;
    return rotate;
  }

  @Override
  public void rollover() {
    try {
      Files.move(path, Path.of(path + "." + SUFFIX.format(Instant.ofEpochMilli(clock.wallMs()))));
    } catch (IOException e) {
      // The appender reopens the active file, so no line is lost.
      log.atWarn().setCause(e).addKeyValue("file", path).log("failed to rotate the access log");
    }
  }
}
