package io.elanus.frontend.rest.route;

import io.elanus.base.error.DbException;
import io.elanus.frontend.rest.convert.RestCall;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/// Rejects the unknown members of a request that were meant to be known ones. Ignoring `db_name`
/// would drop a collection of another database. Members that resemble none are still ignored,
/// because clients send some that Milvus has and this server does not need.
///
/// Thread-safe.
final class Spellings {
  /// One edit turns a shorter name into an unrelated word.
  private static final int MIN_EDITED_LENGTH = 5;

  /// Longer members are no attempt at any name.
  private static final int MAX_LENGTH = 64;

  /// The members that no route declares, because all routes or all reads take them.
  private static final List<String> COMMON =
      List.of("dbName", "asOf", "explain", RestCall.PRINCIPAL, RestCall.SKIP_POLICIES);

  private static final Pattern SEPARATORS = Pattern.compile("[-_. ]");
  private static final Pattern SUFFIX = Pattern.compile("(?<=.)(names?|level|s)$");

  private Spellings() {}

  /// Throws PARAMETER_INVALID if `object` sets a near spelling of a `declared` member. A spelling
  /// that only repeats the value of its member passes.
  static void check(JsonNode object, Collection<String> declared) {
    for (Map.Entry<String, JsonNode> member : object.properties()) {
      String name = member.getKey();
      if (declared.contains(name)
          || COMMON.contains(name)
          || !RowMembers.isSet(name, member.getValue())) {
        continue;
      }
      List<String> meant =
          Stream.concat(declared.stream(), COMMON.stream())
              .filter(each -> isNear(name, each))
              .toList();
      if (!meant.isEmpty()
          && meant.stream().noneMatch(each -> member.getValue().equals(object.get(each)))) {
        throw DbException.invalid(
            "unknown member %s; did you mean %s?".formatted(name, meant.getFirst()));
      }
    }
  }

  /// Returns whether `member` differs from `name` only in letter case, separators, a plural or a
  /// missing suffix such as `Name`, or by one inserted, missing, wrong or swapped character.
  static boolean isNear(String member, String name) {
    if (member.length() > MAX_LENGTH) {
      return false;
    }
    String actual = canonical(member);
    String expected = canonical(name);
    return List.of(expected, expected + "s", stem(expected), stem(expected) + "s").contains(actual)
        || (expected.length() >= MIN_EDITED_LENGTH && isOneEditApart(actual, expected));
  }

  private static String canonical(String name) {
    return SEPARATORS
        .matcher(name)
        .replaceAll("")
        .toLowerCase(Locale.ROOT)
        .replace("database", "db");
  }

  private static String stem(String canonical) {
    return SUFFIX.matcher(canonical).replaceFirst("");
  }

  private static boolean isOneEditApart(String a, String b) {
    int at = Arrays.mismatch(a.toCharArray(), b.toCharArray());
    if (at < 0 || at == a.length() || at == b.length()) {
      return Math.abs(a.length() - b.length()) <= 1;
    }
    String restOfA = a.substring(at + 1);
    String restOfB = b.substring(at + 1);
    return restOfA.equals(restOfB)
        || restOfA.equals(b.substring(at))
        || restOfB.equals(a.substring(at))
        || (!restOfB.isEmpty()
            && a.substring(at)
                .equals("" + restOfB.charAt(0) + b.charAt(at) + restOfB.substring(1)));
  }
}
