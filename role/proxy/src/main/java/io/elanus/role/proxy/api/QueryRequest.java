package io.elanus.role.proxy.api;

import java.util.Map;

/// A query that retrieves rows by filter.
///
/// @param params the unvalidated `query_params`, such as `limit`, `offset` and `iterator`
public record QueryRequest(
    ReadTarget target, Map<String, String> params, Consistency consistency) {}
