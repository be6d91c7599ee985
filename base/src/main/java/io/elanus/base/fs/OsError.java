package io.elanus.base.fs;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.nio.charset.Charset;

/// The errors of the operating system for which Java has no exception type.
///
/// The JDK discards the error number and keeps only its description, which the C library
/// translates. The number is therefore recognized by asking that library for the same description.
public enum OsError {
  /// A read fails in this way on a bad sector.
  EIO(5, "Input/output error"),
  ENOSPC(28, "No space left on device"),
  /// The number is that of Linux. Other systems do not translate the description.
  EDQUOT(122, "quota exceeded");

  private static final long MAX_DESCRIPTION_BYTES = 255;

  private final int number;
  private final String english;

  OsError(int number, String english) {
    this.number = number;
    this.english = english;
  }

  /// Returns whether `error` or one of its causes is an [IOException] that reports this error.
  public boolean isCauseOf(Throwable error) {
    for (Throwable each = error; each != null; each = each.getCause()) {
      if (each instanceof IOException && isReportedBy(each)) {
        return true;
      }
    }
    return false;
  }

  /// Returns whether `error`, which native code has thrown, reports this error.
  public boolean isReportedBy(Throwable error) {
    String message = String.valueOf(error.getMessage());
    return message.endsWith(english) || message.endsWith(translated());
  }

  private String translated() {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment text = (MemorySegment) function("strerror", JAVA_INT).invoke(number);
      // The result has no known size, so it is copied to a segment that has one.
      MemorySegment copy = arena.allocate(MAX_DESCRIPTION_BYTES + 1);
      function("strncpy", ADDRESS, ADDRESS, JAVA_LONG).invoke(copy, text, MAX_DESCRIPTION_BYTES);
      return copy.getString(0, Charset.forName(System.getProperty("native.encoding")));
    } catch (Throwable e) {
      return english; // The application denies native access, or has an unusual encoding.
    }
  }

  /// Returns a function of the C library that returns a pointer.
  @SuppressWarnings("restricted")
  private static MethodHandle function(String name, MemoryLayout... parameters) {
    Linker linker = Linker.nativeLinker();
    return linker.downcallHandle(
        linker.defaultLookup().findOrThrow(name), FunctionDescriptor.of(ADDRESS, parameters));
  }
}
