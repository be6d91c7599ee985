package io.elanus.engine.text.regex;

import static io.elanus.engine.text.regex.PatternScanner.require;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.regex.Program.Assertion;
import io.elanus.engine.text.regex.Program.Instruction;
import io.elanus.engine.text.regex.Program.Mode;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Compiles the syntax of fancy-regex, except conditionals, by recursive descent. Counted
/// repetitions are unrolled. Errors are thrown as [com.google.re2j.PatternSyntaxException].
///
/// Not thread-safe.
final class ProgramCompiler {
  private static final int MAX_CHARS = 16_000;
  private static final int VARIABLE = -1;
  private static final int UNBOUNDED = Integer.MAX_VALUE;

  private static final Pattern REPEAT = Pattern.compile("\\{(?=[\\d,])(\\d{0,9})(,(\\d{0,9}))?}");
  private static final Pattern FLAGS = Pattern.compile("\\?([imsUux]*+)(?:-([imsUx]++))?([:)])");
  private static final Pattern NAME = Pattern.compile("\\?P?<(\\w++)>");
  private static final Pattern BACKREFERENCE =
      Pattern.compile("\\\\(\\d++)|\\\\k<(-?\\w++)>|\\(\\?P=(\\w++)\\)");

  /// Code with the number of characters that it consumes, which may be [#VARIABLE].
  private static final class Fragment {
    final List<Instruction> code = new ArrayList<>();
    int length;

    Fragment add(Instruction instruction) {
      requireSmall(code.size() + 1);
      code.add(instruction);
      return this;
    }

    Fragment add(Fragment other) {
      other.code.forEach(this::add);
      return consuming(other.length);
    }

    Fragment consuming(int characters) {
      length = (length == VARIABLE || characters == VARIABLE) ? VARIABLE : length + characters;
      return this;
    }
  }

  private final PatternScanner in;

  /// The first slot of each group, by its number and by its name.
  private final Map<String, Integer> groupSlots = new HashMap<>();

  private int groups;
  private int slots;
  private int discarded;

  ProgramCompiler(PatternScanner in) {
    this.in = in;
  }

  Program compile() {
    require(
        in.length() <= MAX_CHARS,
        "expression too large, expected at most " + MAX_CHARS + " characters");
    Fragment whole = alternation(/* isLookbehind= */ false);
    require(in.isAtEnd(), "unexpected )");
    return new Program(whole.add(new Program.Accept()).code, slots, in.length());
  }

  private static void requireSmall(int instructions) {
    require(
        instructions <= Program.MAX_INSTRUCTIONS,
        "expression too large, expected at most " + Program.MAX_INSTRUCTIONS + " instructions");
  }

  private Fragment alternation(boolean isLookbehind) {
    Fragment all = new Fragment();
    List<Integer> exits = new ArrayList<>();
    while (true) {
      Fragment branch = sequence();
      if (isLookbehind) {
        require(branch.length != VARIABLE, "each alternative of a lookbehind needs a fixed length");
        branch = new Fragment().add(new Program.Back(branch.length)).add(branch);
      }
      int length = (exits.isEmpty() || all.length == branch.length) ? branch.length : VARIABLE;
      boolean isLast = !in.accept("|");
      if (!isLast) {
        all.add(new Program.Split(1, branch.code.size() + 2));
      }
      all.add(branch).length = length;
      if (isLast) {
        exits.forEach(exit -> all.code.set(exit, new Program.Jump(all.code.size() - exit)));
        return all;
      }
      exits.add(all.code.size());
      all.add(new Program.Jump(0));
    }
  }

  private Fragment sequence() {
    Fragment all = new Fragment();
    for (in.skipComments(); !in.isAtEnd() && !in.isAt("|") && !in.isAt(")"); in.skipComments()) {
      WorkScope.checkCancelled();
      all.add(quantified(atom()));
    }
    return all;
  }

  private Fragment quantified(Fragment atom) {
    in.skipComments();
    int min;
    int max;
    if (in.accept(REPEAT)) {
      in.differsFromRe2 |= in.group(1).isEmpty();
      min = in.group(1).isEmpty() ? 0 : Integer.parseInt(in.group(1));
      max =
          in.group(2).isEmpty()
              ? min
              : in.group(3).isEmpty() ? UNBOUNDED : Integer.parseInt(in.group(3));
      require(
          min <= max && min <= Program.MAX_INSTRUCTIONS,
          "invalid repeat count, expected min <= max and min <= " + Program.MAX_INSTRUCTIONS);
    } else if (in.isAt("*") || in.isAt("+") || in.isAt("?")) {
      int operator = in.next();
      min = operator == '+' ? 1 : 0;
      max = operator == '?' ? 1 : UNBOUNDED;
    } else {
      return atom;
    }
    in.skipComments();
    boolean isLazy = in.accept("?") != in.hasFlag('U');
    Fragment repeated = repeat(atom, min, max, isLazy);
    return in.accept("+") ? subprogram(Mode.CONSUME, repeated) : repeated;
  }

  private Fragment repeat(Fragment atom, int min, int max, boolean isLazy) {
    Fragment all = new Fragment();
    for (int i = 0; i < min; i++) {
      all.add(atom);
    }
    int size = atom.code.size();
    // Otherwise `{0}` would let a short expression compile the largest code again and again.
    discarded += max == 0 ? size : 0;
    requireSmall(discarded);
    if (max != UNBOUNDED) {
      for (long left = (long) max - min; left > 0; left--) {
        // The cast loses nothing unless the code is too large anyway.
        all.add(split((int) (left * (size + 1)), isLazy)).add(atom);
      }
    } else if (atom.length > 0) {
      all.add(split(size + 2, isLazy)).add(atom).add(new Program.Jump(-size - 1));
    } else {
      int slot = slots++;
      all.add(split(size + 4, isLazy)).add(new Program.Save(slot)).add(atom);
      all.add(new Program.Progress(slot)).add(new Program.Jump(-size - 3));
    }
    return min == max ? all : all.consuming(VARIABLE);
  }

  private static Instruction split(int exit, boolean isLazy) {
    return isLazy ? new Program.Split(exit, 1) : new Program.Split(1, exit);
  }

  private static Fragment subprogram(Mode mode, Fragment body) {
    Fragment all = new Fragment().add(new Program.Subprogram(mode, body.code.size() + 1));
    all.add(body).add(new Program.Accept()).length = mode == Mode.CONSUME ? body.length : 0;
    return all;
  }

  private Fragment atom() {
    if (in.accept(BACKREFERENCE)) {
      return backreference(in.group(1) + in.group(2) + in.group(3));
    }
    if (in.accept("(")) {
      return group();
    }
    require(!in.isAt("*") && !in.isAt("+") && !in.isAt("?"), "nothing to repeat");
    Assertion assertion = assertion();
    return assertion == null
        ? new Fragment().add(in.characterSet()).consuming(1)
        : new Fragment().add(assertion);
  }

  private Fragment backreference(String name) {
    in.differsFromRe2 = true;
    boolean isRelative = name.matches("-\\d{1,4}");
    Integer slot =
        groupSlots.get(isRelative ? Integer.toString(groups + 1 + Integer.parseInt(name)) : name);
    if (slot == null) {
      throw PatternScanner.error("no group " + name + " precedes its backreference");
    }
    return new Fragment().add(new Program.Backreference(slot)).consuming(VARIABLE);
  }

  /// Parses the rest of a group.
  private Fragment group() {
    String outerFlags = in.flags;
    if (in.accept(FLAGS)) {
      in.changeFlags(in.group(1), in.group(2));
      // Flags without a body apply to the rest of the enclosing group.
      return in.group(3).equals(")") ? new Fragment() : body(/* isLookbehind= */ false, outerFlags);
    }
    for (String opener : List.of("?=", "?!", "?<=", "?<!", "?>")) {
      if (in.accept(opener)) {
        Mode mode =
            opener.endsWith("=") ? Mode.REQUIRE : opener.endsWith("!") ? Mode.FORBID : Mode.CONSUME;
        return subprogram(mode, body(opener.contains("<"), outerFlags));
      }
    }
    int slot = slots;
    slots += 2;
    groupSlots.put(Integer.toString(++groups), slot);
    if (in.accept(NAME)) {
      groupSlots.put(in.group(1), slot);
    }
    require(!in.isAt("?"), "unsupported flag or kind of group");
    Fragment body = body(/* isLookbehind= */ false, outerFlags);
    return new Fragment().add(new Program.Save(slot)).add(body).add(new Program.Save(slot + 1));
  }

  private Fragment body(boolean isLookbehind, String outerFlags) {
    in.enter();
    Fragment body = alternation(isLookbehind);
    in.leave(")");
    in.flags = outerFlags;
    return body;
  }

  private @Nullable Assertion assertion() {
    boolean isMultiLine = in.hasFlag('m');
    if (in.accept("^")) {
      return (before, _) -> before < 0 || (isMultiLine && before == '\n');
    }
    if (in.accept("$")) {
      return (_, after) -> after < 0 || (isMultiLine && after == '\n');
    }
    if (in.accept("\\A") || in.accept("\\G")) {
      return (before, _) -> before < 0;
    }
    if (in.accept("\\z")) {
      return (_, after) -> after < 0;
    }
    if (in.accept("\\K")) {
      return (_, _) -> true; // It moves only the start of the match.
    }
    return in.wordBoundary();
  }
}
