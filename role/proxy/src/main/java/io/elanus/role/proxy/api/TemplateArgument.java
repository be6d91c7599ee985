package io.elanus.role.proxy.api;

import java.util.List;

/// A value for a `{name}` in a filter.
///
/// Immutable.
public sealed interface TemplateArgument {
  record Bool(boolean value) implements TemplateArgument {}

  record Int64(long value) implements TemplateArgument {}

  record Float64(double value) implements TemplateArgument {}

  record Text(String value) implements TemplateArgument {}

  record ListOf(List<TemplateArgument> values) implements TemplateArgument {}
}
