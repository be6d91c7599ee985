package io.elanus.role.proxy.api;

import java.util.List;

/// The value of a `{name}` placeholder in a filter expression.
///
/// Immutable.
public sealed interface TemplateArgument {
  /// A boolean.
  record Bool(boolean value) implements TemplateArgument {}

  /// An integer.
  record Int64(long value) implements TemplateArgument {}

  /// A floating-point number, which must be finite.
  record Float64(double value) implements TemplateArgument {}

  /// A string, without quotes or escapes.
  record Text(String value) implements TemplateArgument {}

  /// A list, for operators such as `in`.
  record ListOf(List<TemplateArgument> values) implements TemplateArgument {}
}
