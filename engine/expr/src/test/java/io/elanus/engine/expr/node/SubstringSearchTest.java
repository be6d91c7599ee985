package io.elanus.engine.expr.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.random.Rng;
import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.TestTable;
import io.elanus.engine.expr.eval.CompiledFilter;
import io.elanus.engine.expr.eval.FilterCompiler;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.expr.tree.LikePattern;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Compares LIKE on the concatenated values of a column with matching each value.
class SubstringSearchTest {
  /// Neighboring codes provoke false marks in a search of eight bytes at a time.
  private static final List<String> CHARACTERS =
      List.of("a", "a", "a", "b", "`", "é", "è", "语", "😀", "%", "_", "\\", "\0", "\1");

  private final Rng rng = new Rng(1);

  private String text(int length) {
    StringBuilder text = new StringBuilder();
    for (int i = 0; i < length; i++) {
      text.append(CHARACTERS.get(rng.nextInt(1 + rng.nextInt(CHARACTERS.size()))));
    }
    return text.toString();
  }

  private @Nullable String value(int maxLength) {
    return switch (rng.nextInt(10)) {
      case 0 -> null;
      case 1 -> "";
      // Some values exceed the reader's window.
      default -> text(rng.nextInt(rng.nextInt(500) == 0 ? 40_000 : maxLength));
    };
  }

  /// Returns a pattern around a piece of `all`, which may extend over several values.
  private String pattern(int[] all) {
    int length = 1 + rng.nextInt(rng.nextInt(4) == 0 ? 40 : 5);
    String piece = new String(all, rng.nextInt(all.length - length), length);
    String literal = piece.replace("%", "\\%").replace("_", "\\_");
    return switch (rng.nextInt(8)) {
      case 0 -> "%" + piece + "%";
      case 1 -> "%" + literal + "%" + text(2);
      case 2 -> "_%" + literal + "_" + text(1) + "%";
      case 3 -> "%" + text(1) + "%" + literal + "%";
      default -> "%" + literal + "%";
    };
  }

  @ParameterizedTest
  @ValueSource(ints = {3, 30, 600})
  void agreesWithMatchingEachValue(int maxLength) {
    TestTable table = new TestTable().nullable("text", DataType.VARCHAR);
    List<@Nullable String> values = new ArrayList<>();
    for (int row = 0; row < (maxLength > 100 ? 700 : 4200); row++) {
      values.add(value(maxLength));
      table.row(new @Nullable Object[] {values.getLast()});
    }
    int[] all =
        values.stream().flatMapToInt(value -> Objects.toString(value, "").codePoints()).toArray();
    ColumnSource source = ColumnSource.of(table.batch());
    FieldRef field = new FieldRef(table.schema().fields().getFirst());
    for (int round = 0; round < 150; round++) {
      LikePattern pattern = LikePattern.of(pattern(all));
      boolean negates = rng.nextInt(4) == 0;
      int maskedPercent = List.of(0, 3, 50, 98).get(round % 4);
      long[] bits = new long[CompiledFilter.words(values.size())];
      long[] expected = bits.clone();
      for (int row = 0; row < values.size(); row++) {
        String value = values.get(row);
        if (rng.nextInt(100) >= maskedPercent) {
          bits[row >> 6] |= 1L << row;
          expected[row >> 6] |= value != null && matches(pattern, value) != negates ? 1L << row : 0;
        }
      }
      Expr like = new Expr.Like(field, pattern);
      FilterCompiler.compile(negates ? new Expr.Not(like) : like).retainMatching(source, bits);
      assertThat(bits).as("%s", pattern).isEqualTo(expected);
    }
  }

  private static boolean matches(LikePattern pattern, String value) {
    byte[] utf8 = value.getBytes(StandardCharsets.UTF_8);
    return pattern.matches(utf8, 0, utf8.length);
  }
}
