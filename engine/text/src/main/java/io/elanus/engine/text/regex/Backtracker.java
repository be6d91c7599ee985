package io.elanus.engine.text.regex;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.work.WorkScope;
import java.util.Arrays;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/// Searches a text for a match of a [Program], within a number of steps that is proportional to the
/// text's length. Pending alternatives are kept on the heap, and only nested subprograms recurse.
/// Without backreferences, it does not try an alternative twice at one position (Cox, "Regular
/// Expression Matching in the Wild", 2010), which avoids exponential searches.
///
/// Not thread-safe.
final class Backtracker {
  /// The outcome of a search.
  enum Result {
    MATCH,
    NO_MATCH,
    GAVE_UP
  }

  private static final int FAILED = -1;
  private static final int GAVE_UP = -2;

  private static final int MAX_VISITED_BITS = 1 << 23;
  private static final int BASE_STACK_ENTRIES = 4 * Program.MAX_INSTRUCTIONS;
  private static final int STACK_ENTRIES_PER_CHARACTER = 8;

  /// The working memory for a longer text is large enough to need a reservation.
  private static final int SHORT_TEXT_CHARS = 256;

  private final Program program;
  private final int[] text;
  private final int[] slots;
  private final int maxEntries;
  private final Cancellation cancellation = WorkScope.cancellation();

  /// The splits that were reached, by their ordinal and then the position.
  private final @Nullable BitSet visited;

  /// An entry is an instruction and a position to resume at, or the complement of a slot and the
  /// value to restore.
  private long[] stack = new long[16];

  private int top;
  private long stepsLeft;

  private Backtracker(Program program, String term) {
    this.program = program;
    this.text = term.codePoints().toArray();
    this.slots = new int[program.slots];
    Arrays.fill(slots, -1);
    this.maxEntries = BASE_STACK_ENTRIES + STACK_ENTRIES_PER_CHARACTER * text.length;
    this.stepsLeft = program.stepsPerCharacter() * (text.length + 1L);
    long bits = program.splitsBefore[program.code.length] * (text.length + 1L);
    this.visited =
        (program.hasBackreferences() || bits > MAX_VISITED_BITS) ? null : new BitSet((int) bits);
  }

  /// Searches `term`. The search can be cancelled through the current [WorkScope].
  static Result find(Program program, String term) {
    Backtracker search = new Backtracker(program, term);
    search.cancellation.check();
    long visitedBytes = search.visited == null ? 0 : search.visited.size() / Byte.SIZE;
    long workingBytes =
        term.length() <= SHORT_TEXT_CHARS ? 0 : visitedBytes + 2L * Long.BYTES * search.maxEntries;
    WorkScope.reserve(workingBytes);
    int end = FAILED;
    for (int start = 0; start <= search.text.length && end == FAILED; start++) {
      end = search.run(0, start);
    }
    WorkScope.release(workingBytes);
    return end == FAILED ? Result.NO_MATCH : end == GAVE_UP ? Result.GAVE_UP : Result.MATCH;
  }

  /// Returns the position at which the code from `start` accepts, [#FAILED] or [#GAVE_UP].
  private int run(int start, int startPosition) {
    int base = top;
    int pc = start;
    int position = startPosition;
    while (--stepsLeft >= 0 && top < maxEntries) {
      int next = pc + 1;
      switch (program.code[pc]) {
        case Program.CharSet set -> {
          stepsLeft -= set.cost() - 1;
          if (stepsLeft < 0) {
            return GAVE_UP;
          }
          position =
              (at(position) >= 0 && set.members().test(at(position))) ? position + 1 : FAILED;
        }
        case Program.Split split -> {
          next = pc + split.first();
          position = branch(pc, pc + split.second(), position);
        }
        case Program.Jump jump -> next = pc + jump.offset();
        case Program.Save save -> {
          push(~save.slot(), slots[save.slot()]);
          slots[save.slot()] = position;
        }
        case Program.Progress check ->
            position = slots[check.slot()] == position ? FAILED : position;
        case Program.Assertion assertion ->
            position = assertion.holds(at(position - 1), at(position)) ? position : FAILED;
        case Program.Back back -> position = Math.max(FAILED, position - back.characters());
        case Program.Backreference group -> position = repeatGroup(group.slot(), position);
        case Program.Subprogram sub -> {
          next += sub.length();
          position = call(sub, pc + 1, position);
        }
        case Program.Accept _ -> {
          dropAlternatives(base);
          return position;
        }
      }
      pc = next;
      while (position == FAILED && top > base) {
        long entry = stack[--top];
        pc = (int) (entry >> 32);
        if (pc < 0) {
          slots[~pc] = (int) entry;
        } else {
          position = (int) entry;
        }
      }
      if (position < 0) {
        return position;
      }
    }
    return GAVE_UP;
  }

  private int at(int position) {
    return (position >= 0 && position < text.length) ? text[position] : -1;
  }

  /// Records the alternative of the split at `pc`, or fails if it was at this position before.
  private int branch(int pc, int alternative, int position) {
    cancellation.check(); // Every loop has a split.
    if (visited != null) {
      int bit = firstBit(pc) + position;
      if (visited.get(bit)) {
        return FAILED;
      }
      visited.set(bit);
    }
    push(alternative, position);
    return position;
  }

  private int firstBit(int pc) {
    return program.splitsBefore[pc] * (text.length + 1);
  }

  private void push(int target, int value) {
    if (top == stack.length) {
      stack = Arrays.copyOf(stack, Math.min(2 * top, maxEntries));
    }
    stack[top++] = ((long) target << 32) | Integer.toUnsignedLong(value);
  }

  /// Removes the alternatives from `base` on, and keeps the entries that restore slots.
  private void dropAlternatives(int base) {
    int end = top;
    stepsLeft -= end - base;
    top = base;
    for (int i = base; i < end; i++) {
      if (stack[i] < 0) {
        stack[top++] = stack[i];
      }
    }
  }

  private int call(Program.Subprogram sub, int start, int position) {
    int end = run(start, position);
    if (end < 0) {
      return (end == FAILED && sub.mode() == Program.Mode.FORBID) ? position : end;
    }
    if (visited != null) {
      // Only after a failure is it known that the visited splits lead nowhere.
      int from = firstBit(start);
      int to = firstBit(start + sub.length());
      visited.clear(from, to);
      stepsLeft -= (to - from) / (8 * Long.SIZE);
    }
    return switch (sub.mode()) {
      case REQUIRE -> position;
      case FORBID -> FAILED;
      case CONSUME -> end;
    };
  }

  private int repeatGroup(int slot, int position) {
    int from = slots[slot];
    int length = slots[slot + 1] - from;
    if (from < 0 || length < 0 || position + length > text.length) {
      return FAILED;
    }
    int mismatch = Arrays.mismatch(text, from, from + length, text, position, position + length);
    stepsLeft -= (mismatch < 0 ? length : mismatch) / 8;
    return mismatch < 0 ? position + length : FAILED;
  }
}
