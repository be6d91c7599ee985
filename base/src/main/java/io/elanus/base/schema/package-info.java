/// The data model: a [CollectionSchema] consists of [FieldSchema]s, each with a [DataType].
///
/// [PropertyKeys], [TypeParamKeys] and [IndexParamKeys] declare the shared keys of the string maps
/// that clients supply. The schema records do not validate themselves; the proxy and the
/// coordinator do. Their component names are persisted as JSON and must not change.
@NullMarked
package io.elanus.base.schema;

import org.jspecify.annotations.NullMarked;
