package io.elanus.testkit;

import io.elanus.base.memory.NativeFunctions;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/// Marks a test in which the block cache must evict pages of an open file. That requires Linux with
/// pages of 4 KiB, so the test is skipped on other systems.
@Retention(RetentionPolicy.RUNTIME)
@EnabledOnOs(OS.LINUX)
@EnabledIf("io.elanus.testkit.NeedsHolePunching$Condition#hasSmallPages")
public @interface NeedsHolePunching {
  /// Asks for the page size instead of punching a hole, so that a bug cannot disable the tests.
  final class Condition {
    private Condition() {}

    static boolean hasSmallPages() throws Throwable {
      MethodHandle pageSize =
          NativeFunctions.find("getpagesize", FunctionDescriptor.of(ValueLayout.JAVA_INT));
      return pageSize != null && (int) pageSize.invokeExact() == 4096;
    }
  }
}
