package io.elanus.base.config;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/// Declares the setting that [ConfigBinder] binds to a component of a configuration record.
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.RECORD_COMPONENT, ElementType.PARAMETER, ElementType.FIELD})
public @interface Key {
  /// The [#doc] of a setting that only tunes internals, or that only tests and launchers set. It is
  /// not in the settings reference, and may change unless a release has documented it.
  String INTERNAL = "";

  /// The name of the setting, for example `common.gracefulTime`.
  String value();

  /// The default value in configuration file syntax, for example `200ms`, `1024` or `true`.
  String defaultValue();

  /// The description on the settings reference page.
  String doc();

  /// The unit of a number without a suffix (`ms`, `s`, `MB`, `rows`). Required for durations.
  String unit() default "";

  /// The inclusive lower bound. If empty, it is 1 for integers, 0 for a `double` and 1 ms for a
  /// duration, so a setting must opt in to lower values.
  String min() default "";

  /// The inclusive upper bound; empty if there is none.
  String max() default "";

  /// Alternative names, which are tried in order if [#value] is not set.
  String[] aliases() default {};

  /// What an empty value means. An unset shell variable or template parameter produces one.
  Empty empty() default Empty.UNSET;

  /// The meanings of an empty value.
  enum Empty {
    /// An empty variable or a YAML key without a value is ignored, so the default applies. Only for
    /// settings whose default is safe.
    UNSET,

    /// The record receives the empty string from every source, and interprets or rejects it.
    KEPT,

    /// It is an error, because the default is a public secret or lacks a protection. Under a
    /// wildcard key, this applies to the switches, whose names end with `.enable`.
    REJECTED
  }
}
