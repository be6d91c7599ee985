package io.elanus.wire.message;

import java.util.List;
import org.jspecify.annotations.Nullable;

/// New states of named things of one kind, and the names of those that are gone.
///
/// Immutable.
public record ChangeSet<T>(List<T> put, List<String> dropped) {
  public ChangeSet {
    put = List.copyOf(put);
    dropped = List.copyOf(dropped);
  }

  public static <T> ChangeSet<T> none() {
    return new ChangeSet<>(List.of(), List.of());
  }

  /// For messages from before they had such a change.
  static <T> ChangeSet<T> orNone(@Nullable ChangeSet<T> change) {
    return change == null ? none() : change;
  }

  public static <T> ChangeSet<T> of(T put) {
    return new ChangeSet<>(List.of(put), List.of());
  }

  public static <T> ChangeSet<T> without(String dropped) {
    return new ChangeSet<>(List.of(), List.of(dropped));
  }
}
