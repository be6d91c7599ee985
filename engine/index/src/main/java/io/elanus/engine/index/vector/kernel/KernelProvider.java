package io.elanus.engine.index.vector.kernel;

import io.elanus.base.schema.DataType;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/// Selects the SIMD or scalar kernels once per process. The SIMD classes cannot be linked without
/// the `jdk.incubator.vector` module, so they are loaded only if it is present.
///
/// Thread-safe: stateless.
final class KernelProvider {
  private KernelProvider() {}

  private static final boolean USES_SIMD = hasVectorApi() && Simd.isUseful();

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

  static VectorKernels best() {
    return USES_SIMD ? Simd.kernels() : new ScalarKernels();
  }

  static FastScanKernels bestFastScan() {
    return USES_SIMD ? Simd.fastScanKernels() : new ScalarFastScanKernels();
  }

  static NarrowKernels narrow(DataType type) {
    return USES_SIMD ? Simd.narrowKernels(type) : new ScalarNarrowKernels(type);
  }

  static ArrayKernels bestArray() {
    return USES_SIMD ? Simd.arrayKernels() : new ScalarArrayKernels();
  }

  static RaBitQKernels bestRaBitQ() {
    return USES_SIMD ? Simd.raBitQKernels() : new ScalarRaBitQKernels();
  }

  /// Returns whether the CPU can shuffle 64 bytes with one instruction. The Vector API does not
  /// tell, and emulates the shuffle more slowly than four of 16 bytes.
  private static boolean hasWideByteShuffle() {
    try (Stream<String> lines = Files.lines(Path.of("/proc/cpuinfo"))) {
      return lines.filter(line -> line.startsWith("flags")).findFirst().orElse("").contains("vbmi");
    } catch (IOException | UncheckedIOException e) {
      return false;
    }
  }

  /// Isolates all references to the SIMD classes, so that they are loaded lazily.
  private static final class Simd {
    private Simd() {}

    static boolean isUseful() {
      return SimdKernels.lanes() >= 4;
    }

    static NarrowKernels narrowKernels(DataType type) {
      return switch (type) {
        case FLOAT16_VECTOR -> new SimdFloat16Kernels();
        case BFLOAT16_VECTOR -> new SimdBFloat16Kernels();
        default -> new SimdInt8Kernels();
      };
    }

    static ArrayKernels arrayKernels() {
      return new SimdArrayKernels();
    }

    static RaBitQKernels raBitQKernels() {
      return SimdKernels.lanes() >= 16 && hasWideByteShuffle()
          ? new Simd512RaBitQKernels()
          : new Simd128RaBitQKernels();
    }

    static VectorKernels kernels() {
      return new SimdKernels();
    }

    static FastScanKernels fastScanKernels() {
      return new SimdFastScanKernels();
    }
  }
}
