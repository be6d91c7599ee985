package io.elanus.engine.index.vector.kernel;

import com.sun.management.ThreadMXBean;
import io.elanus.base.schema.DataType;
import java.lang.foreign.Arena;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.stream.LongStream;

/// The child process of [KernelCompilationTest]. It calls all kernels in turn, with several
/// dimensions so that their profiles are mixed, while they pass from the interpreter through C1 to
/// C2. It prints a line for each kernel whose result changes or that still allocates at the end.
final class KernelWorkload {
  static final String FAULT = "fault: ";

  /// Several times what C2 needs to compile the kernels, and then their callers.
  private static final int ROUNDS = 3000;

  /// Batches of eight, four and one.
  private static final int ROWS = 13;

  private record Call(String name, Runnable kernel) {}

  private final SplittableRandom random = new SplittableRandom(1);
  private final List<Call> calls = new ArrayList<>();
  private final int[] ids = random.ints(ROWS, 0, ROWS).toArray();
  private final float[] input = floats(256);
  private final float[] out = new float[input.length];

  public static void main(String[] args) {
    KernelWorkload workload = new KernelWorkload();
    for (int dim : new int[] {67, 3, 64, 383}) {
      workload.addFloat32(dim);
      workload.addNarrow(DataType.FLOAT16_VECTOR, dim);
      workload.addNarrow(DataType.BFLOAT16_VECTOR, dim);
      workload.addNarrow(DataType.INT8_VECTOR, dim);
    }
    for (int dim : new int[] {128, 32, 64}) {
      workload.addArrays(dim);
      workload.addLookups(dim);
    }
    workload.run();
    System.out.println("vector bits: " + SimdSupport.vectorBits());
  }

  private void run() {
    float[][] interpreted =
        calls.stream().map(call -> resultOf(call).clone()).toArray(float[][]::new);
    boolean[] hasChanged = new boolean[calls.size()];
    for (int round = 0; round < ROUNDS; round++) {
      for (int i = 0; i < calls.size(); i++) {
        hasChanged[i] |= !Arrays.equals(resultOf(calls.get(i)), interpreted[i]);
      }
    }
    for (int i = 0; i < calls.size(); i++) {
      Call call = calls.get(i);
      if (hasChanged[i]) {
        System.out.println(FAULT + call.name + " changes its result");
      }
      // A single call may adapt a buffer to its dimension, or start a compilation.
      long bytes = LongStream.generate(() -> allocatedBy(call)).limit(3).min().orElseThrow();
      if (bytes > 0) {
        System.out.println(FAULT + call.name + " allocates " + bytes + " bytes");
      }
    }
  }

  private float[] resultOf(Call call) {
    System.arraycopy(input, 0, out, 0, out.length);
    call.kernel.run();
    return out;
  }

  private static long allocatedBy(Call call) {
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    long before = threads.getCurrentThreadAllocatedBytes();
    call.kernel.run();
    return threads.getCurrentThreadAllocatedBytes() - before;
  }

  private void add(String name, int dim, Runnable kernel) {
    calls.add(new Call(name + " of " + dim + " dimensions", kernel));
  }

  private void addFloat32(int dim) {
    VectorKernels kernels = VectorKernels.BEST;
    long query = values(4 * dim);
    RowMatrix rows = new RowMatrix(values(4 * dim * ROWS), 4L * dim, dim, ROWS);
    add("dot", dim, () -> out[0] = kernels.dot(query, rows.address(), dim));
    add("squaredL2", dim, () -> out[0] = kernels.squaredL2(query, rows.address(), dim));
    add("dotGather", dim, () -> kernels.dotGather(query, rows, ids, ROWS - dim % 3, out));
    add(
        "squaredL2Gather",
        dim,
        () -> kernels.squaredL2Gather(query, rows, ids, ROWS - dim % 3, out));
    add("dotBlock", dim, () -> kernels.dotBlock(query, rows, 0, ROWS, out));
    add("squaredL2Block", dim, () -> kernels.squaredL2Block(query, rows, 0, ROWS, out));
  }

  private void addNarrow(DataType type, int dim) {
    NarrowKernels kernels = Objects.requireNonNull(NarrowKernels.of(type));
    long query = values(4 * dim);
    long wide = values(4 * dim);
    int width = type.widthBytes(dim);
    RowMatrix matrix = new RowMatrix(values(width * ROWS), width, dim, ROWS);
    NarrowKernels.Rows rows = new NarrowKernels.Rows(matrix, dim < 67 ? ids : null, 0, 4 + dim % 3);
    add(type + " dots", dim, () -> kernels.dots(query, rows, out));
    add(type + " squaredL2s", dim, () -> kernels.squaredL2s(query, rows, out));
    add(
        type + " widen",
        dim,
        () -> {
          kernels.widen(matrix.address(), dim, wide);
          NativeMemory.copyOut(wide, out, Math.min(dim, out.length));
        });
  }

  private void addArrays(int dim) {
    ArrayKernels kernels = ArrayKernels.BEST;
    float[] other = floats(dim);
    int depth = dim / 8 + 1;
    ArrayKernels.Product product =
        new ArrayKernels.Product(
            input, floats(ArrayKernels.PANEL * depth), depth, out, ArrayKernels.PANEL);
    add("array dot", dim, () -> out[0] = kernels.dot(input, other, dim));
    add("hadamard", dim, () -> kernels.hadamard(out, 0, other));
    add("mixHalves", dim, () -> kernels.mixHalves(out, dim));
    add("dotSigns", dim, () -> out[0] = kernels.dotSigns(input, other, dim));
    add("indexOfMin", dim, () -> out[0] = kernels.indexOfMin(input, 0, dim));
    add("multiply", depth, () -> kernels.multiply(product, /* rows= */ 3, /* panel= */ 0));
    add("productsToDistances", dim, () -> kernels.productsToDistances(out, 0, 1, other, dim));
  }

  private void addLookups(int dim) {
    SignTable table = new SignTable();
    table.fill(input, dim);
    long codes = values(RaBitQKernels.groupBytes(dim));
    // With 512 bits, the choice between the two depends on the processor.
    List<RaBitQKernels> candidates =
        SimdSupport.vectorBits() == 512
            ? List.of(new Simd128RaBitQKernels(), new Simd512RaBitQKernels())
            : List.of(RaBitQKernels.BEST);
    for (RaBitQKernels kernels : candidates) {
      add(
          kernels.getClass().getSimpleName(),
          dim,
          () -> out[0] = Integer.bitCount(kernels.estimate(codes, table, 0, 0, out, 1)));
    }
    FastScanKernels.Group group = new FastScanKernels.Group(codes, dim / 4);
    short[] sums = new short[16];
    add(
        "scoreGroup",
        dim,
        () -> {
          out[0] = FastScanKernels.BEST.scoreGroup(group, table.entries, 5 * dim, sums, 0);
          out[1] = Arrays.hashCode(sums) & 0xFFFF;
        });
  }

  private float[] floats(int count) {
    float[] values = new float[count];
    for (int i = 0; i < count; i++) {
      values[i] = random.nextFloat(-1, 1);
    }
    return values;
  }

  /// Returns the address of random bytes that are finite values of every type. As float16, some are
  /// subnormal.
  private long values(int bytes) {
    long address = NativeMemory.addressOf(Arena.global().allocate(bytes + 4L));
    for (int i = 0; i < bytes; i += 4) {
      NativeMemory.putInt(address + i, Float.floatToIntBits(random.nextFloat(-1, 1)) & ~0x4000);
    }
    return address;
  }
}
