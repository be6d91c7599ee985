package io.elanus.base.config;

/// A [Key] that is computed instead of declared on a record component.
record GeneratedKey(String value, String defaultValue, String doc, String unit, String min)
    implements Key {
  @Override
  public String max() {
    return "";
  }

  @Override
  public String[] aliases() {
    return new String[0];
  }

  /// The generated settings are limits, which are off by default.
  @Override
  public Empty empty() {
    return Empty.REJECTED;
  }

  @Override
  public Class<Key> annotationType() {
    return Key.class;
  }
}
