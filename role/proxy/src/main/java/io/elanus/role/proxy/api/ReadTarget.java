package io.elanus.role.proxy.api;

import java.util.List;
import java.util.Map;

/// The rows and fields that a search or query reads.
///
/// @param collection a collection name or alias
/// @param partitions partition names; empty for all loaded partitions
/// @param filter a boolean expression; empty to match every row
/// @param templates the values of the `{name}` placeholders in `filter`
/// @param outputFields field names, dynamic keys, `*` or, in a query, aggregates such as `count(*)`
public record ReadTarget(
    String database,
    String collection,
    List<String> partitions,
    String filter,
    Map<String, TemplateArgument> templates,
    List<String> outputFields) {}
