/// JSON serialization of catalog records, DDL messages and internal calls, through [WireJson].
///
/// Java names are part of this format, and a renamed component loses its stored value without an
/// error. See docs/internals/format/README.md before changing a serialized record.
@NullMarked
package io.elanus.wire.codec;

import org.jspecify.annotations.NullMarked;
