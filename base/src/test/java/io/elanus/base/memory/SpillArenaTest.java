package io.elanus.base.memory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/// Tests spilling to disk and the accounting of workspaces.
class SpillArenaTest {
  private final MemoryBudget budget = new MemoryBudget(1 << 20, 1 << 20);

  @Test
  void spillsAbovePoolLimitAndFreesOnClose(@TempDir Path directory) {
    budget.spillTo(directory);
    List<MemorySegment> segments = new ArrayList<>();
    try (SpillArena arena = budget.arena(MemoryUse.SEGMENTS, "the test")) {
      for (int i = 0; i < 100; i++) {
        // The odd size forces padding, and the 3 MB allocation gets a spill file of its own.
        MemorySegment segment = arena.allocate(i == 50 ? 3 << 20 : 30_001, 64);
        assertThat(segment.address() % 64).isZero();
        assertThat(segment.mismatch(MemorySegment.ofArray(new byte[(int) segment.byteSize()])))
            .isEqualTo(-1);
        segments.add(segment.fill((byte) 1));
      }
      assertThat(segments.getFirst().isMapped()).isFalse();
      assertThat(segments.getLast().isMapped()).isTrue();
      assertThat(budget.reservedBytes()).isEqualTo(arena.reservedBytes()).isBetween(1L, 1L << 20);
      assertThat(directory).isEmptyDirectory();
    }
    assertThat(budget.reservedBytes()).isZero();
    assertThat(segments).noneMatch(segment -> segment.scope().isAlive());
  }

  @Test
  void unusedArenaStaysClosed() {
    SpillArena arena = budget.arena(MemoryUse.SEGMENTS, "the test");
    arena.close();
    assertThatThrownBy(() -> arena.allocate(0)).isInstanceOf(IllegalStateException.class);
  }

  @Test
  void rejectsAllocationLargerThanDisk(@TempDir Path directory) {
    budget.spillTo(directory);
    try (SpillArena arena = budget.arena(MemoryUse.SEGMENTS, "the test")) {
      assertThatThrownBy(() -> arena.allocate(1L << 60))
          .hasMessageContainingAll("disk limit exceeded", MemoryBudget.SETTING);
    }
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void fullDiskIsOvercomeByDiskSpaceOrMemory(@TempDir Path directory) {
    Path full = Path.of("/proc");
    assertThatThrownBy(() -> allocate(1 << 20, full))
        .hasMessageContaining("free disk space or raise " + MemoryBudget.SETTING);
    assertThat(allocate(1 << 20, directory).isMapped()).isTrue();
    assertThat(allocate(64 << 20, full).isMapped()).isFalse();
  }

  private static MemorySegment allocate(long limitBytes, Path spillDirectory) {
    MemoryBudget limited = new MemoryBudget(limitBytes, limitBytes);
    limited.spillTo(spillDirectory);
    try (SpillArena arena = limited.arena(MemoryUse.SEGMENTS, "the test")) {
      return arena.allocate(3 << 20);
    }
  }

  @Test
  void usesWholePoolAndThenFailsOnceMappingsRunOut(@TempDir Path directory) {
    MemoryBudget scarce = new MemoryBudget(0, 1 << 20, /* maxMappings= */ 1);
    scarce.spillTo(directory);
    long poolBytes = scarce.pool(MemoryUse.SEGMENTS).limitBytes();
    try (SpillArena arena = scarce.arena(MemoryUse.SEGMENTS, "the test")) {
      assertThatThrownBy(() -> arena.allocate(1L << 60)).hasMessageContaining("disk limit");
      assertThat(arena.allocate(poolBytes).isMapped()).isTrue();
      assertThat(arena.allocate(poolBytes).isMapped()).isFalse();
      assertThatThrownBy(() -> arena.allocate(poolBytes))
          .hasMessageContainingAll("memory limit exceeded", "vm.max_map_count");
    }
    assertThat(scarce.mappings().used()).isZero();
  }

  @Test
  void phasesCountAgainstTheirTask() {
    try (Workspace task = Workspace.open(budget, "the test", Cancellation.NONE)) {
      long nearLimit = budget.pool(MemoryUse.TASKS).limitBytes() - 10;
      task.reserveHeap(nearLimit);
      try (Workspace phase = task.phase()) {
        phase.reserveHeap(10);
        assertThatThrownBy(() -> phase.reserveHeap(1))
            .hasMessageContaining("memory limit exceeded");
      }
      assertThat(budget.reservedBytes()).isEqualTo(nearLimit);
    }
    assertThat(budget.reservedBytes()).isZero();
  }
}
