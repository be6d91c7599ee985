package io.elanus.base.schema;

import io.elanus.base.id.FieldId;

/// A JSON path whose strings filters compare as numbers, because its index has a [cast
/// function][IndexParamKeys#JSON_CAST_FUNCTION].
///
/// @param pointer an RFC 6901 JSON pointer; empty for the whole field
public record CastPath(FieldId field, String pointer) {}
