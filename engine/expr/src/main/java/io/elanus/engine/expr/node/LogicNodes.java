package io.elanus.engine.expr.node;

import io.elanus.base.id.FieldId;
import io.elanus.engine.expr.plan.AccessPath;
import io.elanus.engine.expr.plan.IndexPlan;
import io.elanus.engine.expr.plan.IndexPlanner;
import io.elanus.engine.expr.source.ChunkCursor;
import io.elanus.engine.expr.tree.Condition;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Nodes for boolean constants and the logical operators, with SQL's three-valued logic.
///
/// Thread-safe.
public final class LogicNodes {
  private LogicNodes() {}

  private static int totalCost(List<FilterNode> operands) {
    int total = 0;
    for (FilterNode operand : operands) {
      total += operand.cost();
    }
    return total;
  }

  /// Plans the rows where all operands equal `truth`. An unindexed operand makes the path inexact.
  private static @Nullable AccessPath intersection(
      List<FilterNode> operands, IndexPlanner planner, boolean truth) {
    List<AccessPath> paths = new ArrayList<>();
    for (FilterNode operand : operands) {
      AccessPath access = operand.plan(planner, truth);
      if (access != null) {
        paths.add(access);
      }
    }
    return paths.isEmpty()
        ? null
        : AccessPath.Intersection.of(paths, paths.size() == operands.size());
  }

  /// Plans the rows where any operand equals `truth`. Returns null unless all operands are indexed.
  private static @Nullable AccessPath union(
      List<FilterNode> operands, IndexPlanner planner, boolean truth) {
    List<AccessPath> paths = new ArrayList<>();
    for (FilterNode operand : operands) {
      AccessPath access = operand.plan(planner, truth);
      if (access == null) {
        return null;
      }
      paths.add(access);
    }
    return AccessPath.Union.of(paths);
  }

  /// True or false for every row.
  public static final class Constant extends FilterNode {
    private final long word;

    public Constant(boolean value) {
      this.word = value ? -1L : 0L;
    }

    @Override
    public void eval(ChunkCursor chunk, long[] mask, long[] trueRows, long[] trueOrUnknown) {
      for (int w = 0; w < chunk.words(); w++) {
        trueRows[w] = word;
        trueOrUnknown[w] = word;
      }
    }

    @Override
    public int cost() {
      return 0;
    }
  }

  /// Negation. Unknown stays unknown.
  public static final class Not extends FilterNode {
    private final FilterNode operand;

    public Not(FilterNode operand) {
      this.operand = operand;
    }

    @Override
    public void eval(ChunkCursor chunk, long[] mask, long[] trueRows, long[] trueOrUnknown) {
      operand.eval(chunk, mask, trueRows, trueOrUnknown);
      for (int w = 0; w < chunk.words(); w++) {
        long wasTrue = trueRows[w];
        trueRows[w] = ~trueOrUnknown[w];
        trueOrUnknown[w] = ~wasTrue;
      }
    }

    @Override
    public @Nullable AccessPath plan(IndexPlanner planner, boolean truth) {
      return operand.plan(planner, !truth);
    }

    @Override
    public void collectFields(Set<FieldId> ids) {
      operand.collectFields(ids);
    }

    @Override
    public int cost() {
      return operand.cost();
    }
  }

  /// A conjunction or disjunction. Each operand is evaluated only for the rows that the earlier
  /// ones have not decided. The cheapest runs first, until the chunks so far show which one decides
  /// the most rows for its cost.
  public static final class Junction extends FilterNode {
    private final boolean isAnd;
    private final List<FilterNode> operands;

    /// An operand with its statistics in one evaluation.
    private static final class Operand {
      final FilterNode node;
      final int cost;

      // These start as if the operand had decided one of two rows.
      long evaluatedRows = 2;
      long decidedRows = 1;

      Operand(FilterNode node) {
        this.node = node;
        this.cost = node.cost();
      }

      double costPerDecision() {
        return (double) cost * evaluatedRows / decidedRows;
      }
    }

    /// Creates a junction of at least one operand.
    public Junction(boolean isAnd, List<FilterNode> operands) {
      this.isAnd = isAnd;
      this.operands = operands;
    }

    @Override
    public void eval(ChunkCursor chunk, long[] mask, long[] trueRows, long[] trueOrUnknown) {
      int words = chunk.words();
      Operand[] order =
          chunk.stateOf(this, () -> operands.stream().map(Operand::new).toArray(Operand[]::new));
      Arrays.sort(order, Comparator.comparingDouble(Operand::costPerDecision));
      Arrays.fill(trueRows, 0, words, isAnd ? -1L : 0);
      Arrays.fill(trueOrUnknown, 0, words, isAnd ? -1L : 0);
      long[] nextMask = chunk.borrowBitSet();
      long[] operandTrue = chunk.borrowBitSet();
      long[] operandTrueOrUnknown = chunk.borrowBitSet();
      int undecided = findUndecided(words, mask, trueRows, trueOrUnknown, nextMask);
      for (int i = 0; i < order.length && undecided > 0; i++) {
        chunk.checkCancelled();
        order[i].node.eval(chunk, nextMask, operandTrue, operandTrueOrUnknown);
        for (int w = 0; w < words; w++) {
          // Bits outside nextMask are arbitrary, but cannot change a row that is decided.
          trueRows[w] = combine(trueRows[w], operandTrue[w]);
          trueOrUnknown[w] = combine(trueOrUnknown[w], operandTrueOrUnknown[w]);
        }
        int remaining = findUndecided(words, mask, trueRows, trueOrUnknown, nextMask);
        order[i].evaluatedRows += undecided;
        order[i].decidedRows += undecided - remaining;
        undecided = remaining;
      }
      chunk.recycle(nextMask);
      chunk.recycle(operandTrue);
      chunk.recycle(operandTrueOrUnknown);
    }

    /// Writes the rows of `mask` whose result can still change to `out`, and returns their number.
    private int findUndecided(
        int words, long[] mask, long[] trueRows, long[] trueOrUnknown, long[] out) {
      int count = 0;
      for (int w = 0; w < words; w++) {
        out[w] = mask[w] & (isAnd ? trueOrUnknown[w] : ~trueRows[w]);
        count += Long.bitCount(out[w]);
      }
      return count;
    }

    /// Returns this junction, which must be a whole filter, without the conjuncts that `plan`
    /// proves.
    public FilterNode withoutProven(IndexPlan plan) {
      Set<Condition> proven = plan.provenConditions();
      List<FilterNode> rest = new ArrayList<>(operands);
      rest.removeIf(operand ->
          isAnd && operand instanceof ConditionNode leaf && proven.contains(leaf.condition()));
      return rest.isEmpty() ? new Constant(true) : new Junction(isAnd, rest);
    }

    @Override
    public void collectFields(Set<FieldId> ids) {
      operands.forEach(operand -> operand.collectFields(ids));
    }

    private long combine(long left, long right) {
      return isAnd ? left & right : left | right;
    }

    @Override
    public @Nullable AccessPath plan(IndexPlanner planner, boolean truth) {
      return truth == isAnd
          ? intersection(operands, planner, truth)
          : union(operands, planner, truth);
    }

    @Override
    public int cost() {
      return totalCost(operands);
    }
  }
}
