package io.elanus.wire.message;

import java.util.List;

/// Upserts and deletions of named catalog objects of one kind.
///
/// @param <T> the kind of object
/// @param put the complete new state of each created or changed object
/// @param dropped the names of the deleted objects
public record ChangeSet<T>(List<T> put, List<String> dropped) {
  public ChangeSet {
    put = List.copyOf(put);
    dropped = List.copyOf(dropped);
  }

  /// Returns an empty change set.
  public static <T> ChangeSet<T> none() {
    return new ChangeSet<>(List.of(), List.of());
  }

  /// Returns a change set that creates or replaces one object.
  public static <T> ChangeSet<T> of(T put) {
    return new ChangeSet<>(List.of(put), List.of());
  }

  /// Returns a change set that deletes one object.
  public static <T> ChangeSet<T> without(String dropped) {
    return new ChangeSet<>(List.of(), List.of(dropped));
  }
}
