package io.elanus.wire.meta;

import java.util.List;
import java.util.Locale;

/// A rule on the rows that principals may read or write, as in Milvus 3 and PostgreSQL. A row is
/// allowed if it passes any permissive policy of the action, and all restrictive ones.
///
/// @param name unique within the collection
/// @param using the condition on stored rows; empty if no action needs it
/// @param check the condition on written rows; empty if no action needs it
/// @param fields the names of the fields in both conditions, which the proxy fills in

public record RowPolicy(
    String name,
    Type type,
    List<Action> actions,
    String using,
    String check,
    String description,
    List<String> fields) {
  public RowPolicy {
    actions = List.copyOf(actions);
    fields = List.copyOf(fields);
  }

  /// How a policy combines with others.
  public enum Type {
    PERMISSIVE,
    RESTRICTIVE
  }

  /// The kinds of request to which a policy can apply.
  public enum Action {
    QUERY,
    QUERY_ITERATOR,
    SEARCH,
    SEARCH_ITERATOR,
    HYBRID_SEARCH,
    DELETE,
    INSERT,
    UPSERT;

    /// Returns whether the condition `using` applies.
    public boolean usesStoredRows() {
      return this != INSERT;
    }

    /// Returns whether the condition `check` applies.
    public boolean writesRows() {
      return this == INSERT || this == UPSERT;
    }

    /// Returns the name that clients use, such as `query_iterator`.
    public String wireName() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  public RowPolicy withFields(List<String> names) {
    return new RowPolicy(name, type, actions, using, check, description, names);
  }
}
