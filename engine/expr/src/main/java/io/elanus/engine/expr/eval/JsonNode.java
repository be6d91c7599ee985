package io.elanus.engine.expr.eval;

import io.elanus.engine.expr.tree.LikePattern;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A test of one place in a JSON column. Inside a document the answer is true or false; it is
/// unknown for a null row, except for `exists`, which is false there.
///
/// Immutable.
final class JsonNode extends Node {
  private final Rows rows;
  private final boolean knownWhenNull;

  JsonNode(int slot, List<String> path, Json.Test test) {
    this.rows = new Rows(slot, path, test);
    this.knownWhenNull = test instanceof JsonPredicates.Exists;
  }

  @Override
  void eval(Frame frame, long[] mask, long[] truths, long[] possible) {
    rows.eval(frame, mask, truths, possible);
    if (knownWhenNull) {
      System.arraycopy(truths, 0, possible, 0, frame.words());
    }
  }

  /// Rows where it is true only: what it is for missing values is the tests' own matter.
  @Override
  @Nullable Access find(Lookup lookup, boolean truth) {
    return truth ? rows.find(lookup) : null;
  }

  @Override
  int cost() {
    return rows.cost();
  }

  private static final class Rows extends TextNodes.RowTest {
    private final List<String> path;
    private final Json.Test test;

    Rows(int slot, List<String> path, Json.Test test) {
      super(slot);
      this.path = path;
      this.test = test;
    }

    @Nullable Access find(Lookup lookup) {
      if (test instanceof JsonPredicates.Matches matches
          && matches.pattern instanceof LikePattern like) {
        Access found = lookup.holding(slot, path, like);
        if (found != null) {
          return found;
        }
      }
      List<JsonKeys.Wanted> wanted = test.wanted();
      if (wanted == null || wanted.isEmpty()) {
        return null;
      }
      List<Access> found = new ArrayList<>();
      for (JsonKeys.Wanted one : wanted) {
        Access access = lookup.json(slot, path, one);
        if (access == null) {
          return null;
        }
        found.add(access);
      }
      return test.wantsAll() ? Access.All.of(found, true) : Access.Any.of(found);
    }

    @Override
    boolean test(byte[] bytes, int from, int to) {
      return Json.ask(bytes, from, to, path, test);
    }

    @Override
    int cost() {
      return 40;
    }
  }
}
