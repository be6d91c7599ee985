package io.elanus.role.proxy.api;

import io.elanus.base.time.HybridTs;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.wire.service.ReadResponse;
import java.util.List;

/// The result of a query, in columnar form.
///
/// @param columns columns of equal length; for `count(*)`, one INT64 column with one row
/// @param outputNames the requested output fields, with `*` expanded
/// @param primaryField the name of the primary key field
/// @param sessionTs the read timestamp on the first page of an iterator, and zero otherwise
/// @param longestWait the longest time that a shard waited for the guarantee timestamp
/// @param elements for each row, the offsets of the struct elements that an `element_filter`
///   selected; empty without such a filter
public record QueryResponse(
    String collection,
    List<NamedColumn> columns,
    List<String> outputNames,
    String primaryField,
    HybridTs sessionTs,
    ReadResponse.Wait longestWait,
    List<int[]> elements) {}
