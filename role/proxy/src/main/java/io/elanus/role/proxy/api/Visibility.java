package io.elanus.role.proxy.api;

import java.util.function.BiPredicate;
import java.util.function.Predicate;

/// The names that a user may see in reports of the usage and of slow requests.
///
/// Immutable.
///
/// @param collections tests the name of a database and of a collection in it
/// @param users tests the name of a user
public record Visibility(BiPredicate<String, String> collections, Predicate<String> users) {
  /// That of an administrator, and of everyone while authorization is disabled.
  public static final Visibility ALL = new Visibility((_, _) -> true, _ -> true);
}
