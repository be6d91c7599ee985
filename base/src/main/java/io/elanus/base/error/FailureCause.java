package io.elanus.base.error;

import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Summarizes the error of a store in fixed phrases, for readers who have not logged in. Its
/// message can quote a key, a path or an account.
///
/// It goes by the message, which is all that remains of an error that another process has sent.
public final class FailureCause {
  private record Phrase(Pattern pattern, String text) {
    Phrase(String pattern, String text) {
      this(Pattern.compile(pattern, Pattern.CASE_INSENSITIVE), text);
    }
  }

  private static final List<Phrase> PHRASES =
      List.of(
          new Phrase("database space exceeded", "etcd is over its quota"),
          new Phrase("no space left|quota ?exceeded|status code: 507", "no space left"),
          new Phrase(
              "status code: 40[13]|(access|permission) ?denied|authorization|not permitted",
              "access denied"),
          new Phrase("policy ?violation", "the broker's policy forbids it"),
          new Phrase("read-only file system", "read-only file system"),
          new Phrase(
              "nested under an object|(is|not) a directory",
              "a file and a directory have the same path"),
          new Phrase("the bucket is missing", "the bucket is missing"),
          new Phrase("not respond|timed out|timeout|unable to execute http", "no response"));

  private static final Pattern STATUS = Pattern.compile("Status Code: (\\d{3})");
  private static final Pattern OPERATION =
      Pattern.compile("\\b(storing|writing|reading|listing|deleting) (size of )?object");

  private FailureCause() {}

  /// Returns a text such as `access denied while deleting objects`.
  public static String of(DbException error) {
    String message = String.valueOf(error.getMessage());
    Matcher status = STATUS.matcher(message);
    String cause =
        PHRASES.stream()
            .filter(phrase -> phrase.pattern.matcher(message).find())
            .map(Phrase::text)
            .findFirst()
            .orElse(status.find() ? "HTTP status " + status.group(1) : error.code().text());
    Matcher operation = OPERATION.matcher(message);
    return operation.find() ? cause + " while " + operation.group(1) + " objects" : cause;
  }
}
