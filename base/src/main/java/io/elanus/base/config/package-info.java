/// Typed configuration.
///
/// Each component of the server declares its settings as a record annotated with [Key], and
/// [ConfigBinder] creates the record from [Settings]. Every setting has a default and a
/// description, and values are validated when they are bound.
@NullMarked
package io.elanus.base.config;

import org.jspecify.annotations.NullMarked;
