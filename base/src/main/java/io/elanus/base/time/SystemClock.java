package io.elanus.base.time;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.OptionalLong;

/// The [Clock] of the operating system.
public final class SystemClock implements Clock {
  public static final SystemClock INSTANCE = new SystemClock();

  private SystemClock() {}

  @Override
  public long wallMs() {
    return System.currentTimeMillis();
  }

  @Override
  public long nanoTime() {
    return System.nanoTime();
  }

  /// Returns the time since the machine booted, including suspensions, or nothing except on Linux.
  public static OptionalLong uptimeMs() {
    try {
      String seconds = Files.readString(Path.of("/proc/uptime")).split(" ", 2)[0];
      return OptionalLong.of(Math.round(1000 * Double.parseDouble(seconds)));
    } catch (IOException | NumberFormatException e) {
      return OptionalLong.empty();
    }
  }
}
