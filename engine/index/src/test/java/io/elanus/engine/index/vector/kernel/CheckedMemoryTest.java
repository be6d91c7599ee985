package io.elanus.engine.index.vector.kernel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.schema.DataType;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Objects;
import java.util.function.LongConsumer;
import org.junit.jupiter.api.Test;

/// Verifies that tests run in the checked mode of [NativeMemory], and what that mode detects.
class CheckedMemoryTest {
  private static final int BYTES = RaBitQKernels.groupBytes(32);
  private static final NarrowKernels INT8 =
      Objects.requireNonNull(NarrowKernels.of(DataType.INT8_VECTOR));

  /// Each of these touches the last of the [#BYTES] bytes at an address.
  private static final List<LongConsumer> ACCESSES =
      List.of(
          at -> NativeMemory.byteAt(at + BYTES - 1),
          at -> NativeMemory.floatAt(at + BYTES - 4),
          at -> NativeMemory.putLong(at + BYTES - 8, 0),
          at -> NativeMemory.copyOut(at, new float[BYTES / 4], BYTES / 4),
          at -> BitKernels.hamming(at, at, BYTES),
          at -> VectorKernels.BEST.dot(at, at, BYTES / 4),
          at ->
              VectorKernels.BEST.dotBlock(
                  at, new RowMatrix(at, 64, 16, BYTES / 64), 0, BYTES / 64, new float[4]),
          at ->
              INT8.dots(
                  at,
                  new NarrowKernels.Rows(new RowMatrix(at, 16, 16, BYTES / 16), null, 15, 1),
                  new float[4]),
          at -> INT8.widen(at + BYTES - 16, 16, at),
          at ->
              FastScanKernels.BEST.scoreGroup(
                  new FastScanKernels.Group(at, BYTES / 8),
                  new byte[2 * BYTES],
                  0,
                  new short[16],
                  0),
          at -> RaBitQKernels.BEST.estimate(at, signTable(), 0, 0, new float[32], 0));

  private static SignTable signTable() {
    SignTable table = new SignTable();
    table.fill(new float[32], 32);
    return table;
  }

  @Test
  void rejectsAccessPastASegmentAndAfterClose() {
    long address;
    try (Arena arena = Arena.ofConfined()) {
      address = NativeMemory.addressOf(arena.allocate(2L * BYTES).asSlice(0, BYTES));
      for (LongConsumer access : ACCESSES) {
        access.accept(address);
        assertThatThrownBy(() -> access.accept(address + 1)).hasMessageContaining("live segment");
      }
    }

    for (LongConsumer access : ACCESSES) {
      assertThatThrownBy(() -> access.accept(address)).hasMessageContaining("live segment");
    }
  }

  @Test
  void rejectsARowPastTheMatrixInsideALargerSegment() {
    try (Arena arena = Arena.ofConfined()) {
      long address = NativeMemory.addressOf(arena.allocate(BYTES));
      RowMatrix twoRows = new RowMatrix(address, 16, 4, 2);

      assertThatThrownBy(
              () -> VectorKernels.BEST.dotGather(address, twoRows, new int[] {2}, 1, new float[4]))
          .hasMessageContaining("row 2 is outside");
    }
  }

  @Test
  void aSliceDoesNotHideTheRestOfItsSegment() {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment whole = arena.allocate(16 << 10);
      NativeMemory.addressOf(whole.asSlice(0, 8));
      NativeMemory.addressOf(whole.asSlice(5_000, 8));
      long address = NativeMemory.addressOf(whole);

      assertThat(NativeMemory.intAt(address + 12_000)).isZero();
    }
  }
}
