package io.elanus.engine.index.vector.kernel;

/// Checks the operands of the float32 kernels in the checked mode of [NativeMemory]. One check per
/// row, outside the kernels, lets tests run the same compiled loops as production.
record CheckedKernels(VectorKernels kernels) implements VectorKernels {
  @Override
  public String name() {
    return kernels.name();
  }

  @Override
  public float dot(long a, long b, int dim) {
    NativeMemory.check(a, 4L * dim);
    NativeMemory.check(b, 4L * dim);
    return kernels.dot(a, b, dim);
  }

  @Override
  public float squaredL2(long a, long b, int dim) {
    NativeMemory.check(a, 4L * dim);
    NativeMemory.check(b, 4L * dim);
    return kernels.squaredL2(a, b, dim);
  }

  @Override
  public void dotGather(long query, RowMatrix rows, int[] ids, int count, float[] out) {
    new NarrowKernels.Rows(rows, ids, 0, count).check(query, Float.BYTES);
    kernels.dotGather(query, rows, ids, count, out);
  }

  @Override
  public void squaredL2Gather(long query, RowMatrix rows, int[] ids, int count, float[] out) {
    new NarrowKernels.Rows(rows, ids, 0, count).check(query, Float.BYTES);
    kernels.squaredL2Gather(query, rows, ids, count, out);
  }

  @Override
  public void dotBlock(long query, RowMatrix rows, int from, int count, float[] out) {
    new NarrowKernels.Rows(rows, null, from, count).check(query, Float.BYTES);
    kernels.dotBlock(query, rows, from, count, out);
  }

  @Override
  public void squaredL2Block(long query, RowMatrix rows, int from, int count, float[] out) {
    new NarrowKernels.Rows(rows, null, from, count).check(query, Float.BYTES);
    kernels.squaredL2Block(query, rows, from, count, out);
  }
}
