/// Typed identifiers, such as [CollectionId], [SegmentId] and [VChannel], which let the compiler
/// catch mixed-up arguments.
///
/// All are immutable and comparable, and are printed and serialized as their bare value. Hot loops
/// and arrays use the underlying `long`.
@NullMarked
package io.elanus.base.id;

import org.jspecify.annotations.NullMarked;
