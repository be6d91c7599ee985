package io.elanus.engine.index.vector.kernel;

import io.elanus.base.schema.DataType;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/// Creates the kernels that [SimdSupport] has chosen. The SIMD classes cannot be linked without the
/// `jdk.incubator.vector` module, so they are loaded only if they are used.
final class KernelProvider {
  private KernelProvider() {}

  private static final boolean USES_SIMD = SimdSupport.vectorBits() > 0;

  static VectorKernels best() {
    VectorKernels kernels = USES_SIMD ? Simd.kernels() : new ScalarKernels();
    return NativeMemory.IS_CHECKED ? new CheckedKernels(kernels) : kernels;
  }

  static FastScanKernels bestFastScan() {
    return USES_SIMD && SimdSupport.HAS_SHUFFLES
        ? Simd.fastScanKernels()
        : new ScalarFastScanKernels();
  }

  static NarrowKernels narrow(DataType type) {
    return USES_SIMD && SimdSupport.HAS_CONVERSIONS
        ? Simd.narrowKernels(type)
        : new ScalarNarrowKernels(type);
  }

  static ArrayKernels bestArray() {
    return USES_SIMD ? Simd.arrayKernels() : new ScalarArrayKernels();
  }

  static RaBitQKernels bestRaBitQ() {
    return USES_SIMD && SimdSupport.HAS_SHUFFLES ? Simd.raBitQKernels() : new ScalarRaBitQKernels();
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

    static NarrowKernels narrowKernels(DataType type) {
      return new SimdNarrowKernels(type);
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
