package io.elanus.wire.meta;

import io.elanus.base.schema.PropertyKeys;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// The keys in this server's own namespace, by the place where they can be set.
///
/// Thread-safe.
public final class OptionKeys {
  /// Spellings of the arguments of a collection's creation that are not properties.
  private static final Pattern LAYOUT_KEY =
      Pattern.compile(
          "(?i)(collection\\.)?(num[._]?(shard|partition)s?|(shard|partition)s?[._]?num)");

  /// The properties in which `elanus migrate` and `elanus import` keep their state.
  private static final Pattern COMMAND_STATE =
      Pattern.compile("elanus\\.(migration(\\..+)?|import\\.(selection|root|appended))");

  /// Where an option is set, with the keys of this server that it takes.
  public enum Place {
    DATABASE,
    COLLECTION,
    INDEX,
    READ,
    /// A field, function, reranker, highlighter, load or import job.
    OTHER;

    /// Returns the keys that have an effect here.
    public List<String> keys() {
      return switch (this) {
        // Which of them a database does not pass on is up to UnsupportedOptionValidator.
        case DATABASE, COLLECTION ->
            Stream.concat(
                    Stream.of(
                        PropertyKeys.HISTORY_SECONDS,
                        PropertyKeys.SEARCH_RECALL,
                        PropertyKeys.FUZZINESS,
                        PropertyKeys.PREFIX,
                        RowSecurity.PRINCIPAL_IS_USER),
                    Stream.concat(WritePolicy.KEYS.stream(), RowSecurity.RATE_KEYS.stream()))
                .toList();
        // IndexParamsResolver tells where the recall target belongs.
        case INDEX ->
            List.of(
                IndexMeta.REPLACE,
                IndexMeta.REPLACING,
                IndexMeta.SERVED_BY,
                PropertyKeys.SEARCH_RECALL);
        case READ ->
            List.of(
                PropertyKeys.SEARCH_RECALL,
                PropertyKeys.CANDIDATES,
                PropertyKeys.FUZZINESS,
                PropertyKeys.PREFIX,
                History.AS_OF,
                ImportStatus.REQUIRE_NO_JOBS);
        case OTHER -> List.of();
      };
    }
  }

  private OptionKeys() {}

  /// Returns whether `key` starts with `elanus.` or `elanus_`, in any letter case.
  public static boolean isOwnKey(String key) {
    String name = key.strip();
    return Stream.of("elanus.", "elanus_")
        .anyMatch(
            prefix -> name.regionMatches(/* ignoreCase= */ true, 0, prefix, 0, prefix.length()));
  }

  /// Returns whether `key` is a spelling of the number of shards or partitions.
  public static boolean isLayoutKey(String key) {
    return LAYOUT_KEY.matcher(key).matches();
  }

  /// Returns whether the option `key` would have no effect in `place`.
  public static boolean isUnknown(Place place, String key) {
    boolean hasProperties = place == Place.DATABASE || place == Place.COLLECTION;
    return isOwnKey(key)
        ? !place.keys().contains(key) && !(hasProperties && COMMAND_STATE.matcher(key).matches())
        : hasProperties && isLayoutKey(key);
  }
}
