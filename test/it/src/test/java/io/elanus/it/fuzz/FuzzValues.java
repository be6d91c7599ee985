package io.elanus.it.fuzz;

import io.elanus.base.random.Rng;
import io.elanus.testkit.Seeds;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;

/// Seeded generator of request values: existing names, boundary numbers, and long, deeply nested or
/// malformed strings.
///
/// Not thread-safe.
final class FuzzValues {
  private static final List<String> COLLECTIONS = List.of("fuzz_a", "fuzz_b", "fuzz_c", "other");
  private static final List<String> FIELDS =
      List.of("id", "text", "doc", "tags", "real", "v", "sparse", "bits", "$meta", "extra", "none");
  private static final List<String> WORDS =
      List.of(
          "",
          " ",
          "_default",
          "default",
          "root",
          "p",
          "x",
          "*",
          "count(*)",
          "L2",
          "COSINE",
          "BM25",
          "HNSW",
          "IVF_FLAT",
          "AUTOINDEX",
          "INVERTED",
          "Int64",
          "FloatVector",
          "VarChar",
          "Strong",
          "true",
          "-1",
          "0",
          "1",
          "16384",
          "9223372036854775807",
          "1e999",
          "NaN",
          "null",
          "{}",
          "[]",
          "\u0000",
          "\uD83D\uDE80",
          "\uFFFF",
          "'",
          "\"",
          "\\",
          "%",
          "../../etc/passwd",
          "dim",
          "metric_type",
          "index_type",
          "topk",
          "nprobe",
          "ef",
          "limit",
          "offset",
          "params",
          "anns_field",
          "radius",
          "range_filter",
          "group_by_field",
          "round_decimal",
          "iterator",
          "mmap.enabled",
          "collection.ttl.seconds",
          "max_length",
          "rrf",
          "weighted");

  /// Filter fragments, both valid and malformed, from which [#expression] builds filters.
  private static final List<String> ATOMS =
      List.of(
          "id > 3",
          "id in [1, 2, 3]",
          "text like \"a%\"",
          "doc[\"a\"][\"b\"] == 1",
          "real < 0.5",
          "array_contains(tags, 1)",
          "json_contains(doc[\"x\"], 1)",
          "text_match(text, 'fox')",
          "extra is null",
          "exists doc[\"a\"]",
          "id % 0 == 1",
          "id / 0 == 1",
          "-id < 9223372036854775808",
          "id == {x}",
          "tags[99999999999] == 1",
          "text =~ \"(a+)+$\"",
          "phrase_match(text, 'a b', 99)",
          "id in {list}",
          "real == 1e400",
          "\"",
          "(",
          "id ==",
          "1 < id < 2 < 3",
          "v == 1",
          "true",
          "array_length(tags) == -1",
          "id ** 2 ** 64 > 1",
          "random_sample(0.5)",
          "id == 'text'");

  private static final long[] NUMBERS = {
    0,
    1,
    -1,
    2,
    3,
    4,
    8,
    100,
    127,
    128,
    255,
    16384,
    16385,
    65536,
    Integer.MAX_VALUE,
    Integer.MIN_VALUE,
    1L << 32,
    Long.MAX_VALUE,
    Long.MIN_VALUE
  };
  private static final double[] REALS = {
    0,
    -0.0,
    0.5,
    1,
    -1,
    1e-45,
    3.4e38,
    1e308,
    Double.NaN,
    Double.POSITIVE_INFINITY,
    Double.NEGATIVE_INFINITY
  };

  private final Rng rng;

  FuzzValues(Rng rng) {
    this.rng = rng;
  }

  boolean oneIn(int n) {
    return Seeds.oneIn(rng, n);
  }

  int nextInt(int bound) {
    return rng.nextInt(bound);
  }

  /// Returns a count or length from 1 to `max`: mostly tiny, and otherwise within a factor of 32 of
  /// `max`.
  int size(int max) {
    return Math.max(1, oneIn(3) ? max >> nextInt(6) : Math.min(max, 1 + nextInt(4)));
  }

  <T> T pick(List<T> list) {
    return list.get(rng.nextInt(list.size()));
  }

  /// Usually returns one of [#NUMBERS], favoring the first eight, which are small.
  long nextLong() {
    return oneIn(20) ? rng.nextLong() : NUMBERS[rng.nextInt(oneIn(2) ? 8 : NUMBERS.length)];
  }

  double nextDouble() {
    return oneIn(2) ? rng.nextDouble() : REALS[rng.nextInt(REALS.length)];
  }

  byte[] bytes() {
    return Seeds.bytes(rng, rng.nextInt(oneIn(50) ? 100_000 : 40));
  }

  /// Returns a string that is usually plausible for the named request member.
  String stringFor(String member) {
    String name = member.toLowerCase(Locale.ROOT);
    if (oneIn(10)) {
      return unusualString();
    }
    if (name.contains("expr") || name.contains("filter") || name.equals("dsl")) {
      return expression();
    }
    if (name.contains("collection")) {
      return pick(COLLECTIONS);
    }
    if (name.contains("db")) {
      return oneIn(4) ? pick(COLLECTIONS) : "";
    }
    return name.contains("field") && oneIn(2) ? pick(FIELDS) : pick(WORDS);
  }

  private String unusualString() {
    return switch (nextInt(8)) {
      case 0 -> "a".repeat(1 << nextInt(18));
      case 1 -> nestedJson();
      case 2 -> pick(WORDS) + pick(WORDS);
      case 3 -> pick(FIELDS);
      case 4 -> String.valueOf(nextLong());
      case 5 -> String.valueOf(nextDouble());
      default -> pick(WORDS);
    };
  }

  /// Returns deeply nested JSON, which may be unterminated.
  String nestedJson() {
    int depth = 1 << nextInt(14);
    return switch (nextInt(3)) {
      case 0 -> "[".repeat(depth);
      case 1 -> "[".repeat(depth) + "1" + "]".repeat(depth);
      default -> "{\"a\":".repeat(depth) + "1" + "}".repeat(depth);
    };
  }

  String expression() {
    if (oneIn(2)) {
      return pick(ATOMS);
    }
    if (oneIn(200)) {
      return "id in [" + "1,".repeat(1 << nextInt(22)) + "1]";
    }
    int depth = 1 << nextInt(oneIn(10) ? 15 : 4);
    return switch (nextInt(5)) {
      case 0 -> "(".repeat(depth) + pick(ATOMS) + ")".repeat(depth);
      case 1 -> "not ".repeat(depth) + pick(ATOMS);
      case 2 -> pick(ATOMS) + (" and " + pick(ATOMS)).repeat(depth);
      case 3 -> pick(ATOMS) + (" or " + pick(ATOMS)).repeat(depth);
      default -> "id == " + "-".repeat(depth) + "1";
    };
  }

  /// Returns a copy of `bytes` that is truncated, zero-padded or randomly overwritten.
  byte[] mutated(byte[] bytes) {
    if (bytes.length == 0) {
      return bytes();
    }
    return switch (nextInt(4)) {
      case 0 -> Arrays.copyOf(bytes, nextInt(bytes.length));
      case 1 -> Arrays.copyOf(bytes, bytes.length + nextInt(20));
      default -> {
        byte[] copy = bytes.clone();
        for (int i = nextInt(8); i >= 0; i--) {
          copy[nextInt(copy.length)] = (byte) rng.nextLong();
        }
        yield copy;
      }
    };
  }
}
