package io.elanus.engine.index.vector.kernel;

import com.sun.management.HotSpotDiagnosticMXBean;
import java.lang.management.ManagementFactory;
import java.util.Optional;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Decides whether this process uses the SIMD kernels, and logs the decision. Only the C2 compiler
/// turns the Vector API into SIMD instructions; without it, the scalar kernels are many times
/// faster.
///
/// The same holds for a single operation that the processor lacks, as the default processors of
/// some hypervisors do. The kernels avoid such operations. HotSpot sets its options to what the
/// processor supports, so they tell which ones C2 can compile.
///
/// The decision is made on first use, so that the start of a server does not wait for it.
///
/// Thread-safe.
public final class SimdSupport {
  private static final Logger LOG = LoggerFactory.getLogger(SimdSupport.class);

  /// Whether the processor has fused multiply-add, which the JDK otherwise computes in
  /// `BigDecimal`.
  static final boolean HAS_FMA = vmOption("UseFMA").equals("true");

  /// Whether lanes can be converted to another type, and compared. On x86, both need AVX.
  static final boolean HAS_CONVERSIONS = !vmOption("UseAVX").equals("0");

  /// Whether lanes can be rearranged, which table lookups rely on. On x86, this needs SSE4.1. JDK
  /// 27 emulates the lookups unless it also has AVX, so only JDK 25 is trusted without it.
  static final boolean HAS_SHUFFLES =
      HAS_CONVERSIONS || (vmOption("UseSSE").equals("4") && Runtime.version().feature() == 25);

  private SimdSupport() {}

  private static final class Decision {
    static final int VECTOR_BITS = decide();

    private Decision() {}
  }

  /// Returns the width of the vectors that the kernels use, or 0 for the scalar kernels.
  public static int vectorBits() {
    return Decision.VECTOR_BITS;
  }

  private static int decide() {
    Optional<String> obstacle =
        hasVectorApi()
            ? compilerObstacle(SimdSupport::vmOption)
            : Optional.of("the Vector API is missing; add --add-modules jdk.incubator.vector");
    int bits = obstacle.isPresent() ? 0 : Float.SIZE * SimdKernels.lanes();
    if (bits < 128) {
      LOG.warn(
          "using the scalar distance kernels, which slow down searches and index builds: {}",
          obstacle.orElse("the JVM finds no 128-bit vector instructions on this processor"));
      return 0;
    }
    LOG.info(
        "using the SIMD distance kernels with {}-bit vectors, {} fused multiply-add",
        bits,
        HAS_FMA ? "with" : "without");
    if (!HAS_CONVERSIONS) {
      LOG.warn(
          "the JVM finds no AVX instructions, so {} use slower scalar code;"
              + " in a virtual machine, select the host's processor model",
          HAS_SHUFFLES
              ? "16-bit and 8-bit vectors"
              : "16-bit and 8-bit vectors and quantized indexes");
    }
    return bits;
  }

  /// Looks for a class instead of the module, because the launcher may provide the API on the boot
  /// class path.
  private static boolean hasVectorApi() {
    try {
      Class.forName("jdk.incubator.vector.Vector", /* initialize= */ false, /* loader= */ null);
      return true;
    } catch (ClassNotFoundException e) {
      return false;
    }
  }

  /// Returns why C2 will not compile the kernels and what to do about it, or empty if it will.
  ///
  /// @param option returns the value of a JVM option, or an empty string if there is no such option
  static Optional<String> compilerObstacle(UnaryOperator<String> option) {
    // Only a JVM that contains C2 has this option.
    if (option.apply("UseSuperWord").isEmpty() || option.apply("UseJVMCICompiler").equals("true")) {
      return Optional.of("this JVM does not use the C2 compiler; run a HotSpot server JVM with it");
    }
    if (option.apply("UseCompiler").equals("false")) {
      return Optional.of("the JIT compiler is off; remove -Xint or -XX:TieredStopAtLevel=0");
    }
    String level = option.apply("TieredStopAtLevel");
    if (option.apply("TieredCompilation").equals("true") && !level.equals("4")) {
      return Optional.of("the C2 compiler is off; remove -XX:TieredStopAtLevel=" + level);
    }
    if (option.apply("CompilationMode").equals("quick-only")) {
      return Optional.of("the C2 compiler is off; remove -XX:CompilationMode=quick-only");
    }
    return Optional.empty();
  }

  private static String vmOption(String name) {
    try {
      HotSpotDiagnosticMXBean vm =
          ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
      return vm == null ? "" : vm.getVMOption(name).getValue();
    } catch (IllegalArgumentException e) {
      return "";
    }
  }
}
