/// Conversions between the JSON of the REST API and the domain model.
///
/// [RestCall] is a parsed request. [RestSchemas] and [RestSearchParams] read its nested objects,
/// [RestRowWriter] renders result rows, and [JsonChunks] serializes a response incrementally.
///
/// Readers accept the same lenient encodings as Milvus, such as numbers in strings, and treat a
/// null member as absent.
@NullMarked
package io.elanus.frontend.rest.convert;

import org.jspecify.annotations.NullMarked;
