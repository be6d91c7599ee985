/// Evaluates predicates on stored JSON documents and extracts values from them.
///
/// [JsonPathReader] streams to a path without building a document tree. [JsonPredicates] holds the
/// filter operators, and [JsonIndexKeys] encodes values for JSON indexes. [JsonShredder] splits
/// documents into subcolumns, on which [ShreddedScan] evaluates the same operators.
///
/// Logic within a document is two-valued: a missing path or a type mismatch is true or false, never
/// unknown. If an object has duplicate keys, the first one wins.
@NullMarked
package io.elanus.engine.expr.json;

import org.jspecify.annotations.NullMarked;
