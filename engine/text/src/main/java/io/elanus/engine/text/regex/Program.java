package io.elanus.engine.text.regex;

import java.util.List;
import java.util.function.IntPredicate;

/// A regular expression that is compiled for the [Backtracker].
///
/// Immutable.
final class Program {
  static final int MAX_INSTRUCTIONS = 4096;
  private static final int MIN_STEPS_PER_CHARACTER = 256;
  private static final int MAX_STEPS_PER_CHARACTER = 1024;

  /// The heap size of an instruction, or of what one character of the source adds to a class.
  private static final int ITEM_BYTES = 64;

  /// An operation. Its jumps are relative to itself, so code can be copied to repeat it.
  sealed interface Instruction {}

  /// Consumes a member of a set, which takes `cost` steps to test.
  record CharSet(IntPredicate members, int cost) implements Instruction {}

  /// Continues at `first`, and at `second` if that fails.
  record Split(int first, int second) implements Instruction {}

  record Jump(int offset) implements Instruction {}

  /// Stores the position in a slot.
  record Save(int slot) implements Instruction {}

  /// Fails at the position in a slot, which ends a loop whose iteration consumed nothing.
  record Progress(int slot) implements Instruction {}

  /// Consumes the text between the positions in `slot` and the next slot.
  record Backreference(int slot) implements Instruction {}

  /// Moves back for a lookbehind.
  record Back(int characters) implements Instruction {}

  /// Runs the next `length` instructions, which end with [Accept], and never backtracks into them.
  record Subprogram(Mode mode, int length) implements Instruction {}

  record Accept() implements Instruction {}

  /// Tests the code points before and after the position, which are -1 outside the text.
  @FunctionalInterface
  non-sealed interface Assertion extends Instruction {
    boolean holds(int before, int after);
  }

  /// The meaning of a match of a [Subprogram].
  enum Mode {
    REQUIRE,
    FORBID,
    CONSUME
  }

  final Instruction[] code;
  final int slots;

  /// The number of [Split] instructions before each index of `code`, and before its end.
  final int[] splitsBefore;

  private final boolean hasBackreferences;
  private final int stepsPerCharacter;
  private final int sourceChars;

  Program(List<Instruction> instructions, int slots, int sourceChars) {
    this.code = instructions.toArray(Instruction[]::new);
    this.slots = slots;
    this.sourceChars = sourceChars;
    this.splitsBefore = new int[code.length + 1];
    this.hasBackreferences = instructions.stream().anyMatch(Backreference.class::isInstance);
    int cost = 0;
    for (int i = 0; i < code.length; i++) {
      cost += code[i] instanceof CharSet set ? set.cost : 1;
      splitsBefore[i + 1] = splitsBefore[i] + (code[i] instanceof Split ? 1 : 0);
    }
    this.stepsPerCharacter = Math.clamp(cost, MIN_STEPS_PER_CHARACTER, MAX_STEPS_PER_CHARACTER);
  }

  boolean hasBackreferences() {
    return hasBackreferences;
  }

  /// Returns the step limit, which is higher for a large program, such as a list of words.
  int stepsPerCharacter() {
    return stepsPerCharacter;
  }

  long sizeBytes() {
    return (long) ITEM_BYTES * (code.length + sourceChars);
  }
}
