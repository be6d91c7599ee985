package io.elanus.frontend.grpc.convert;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnknownFieldSet;
import io.elanus.base.column.Column;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.QueryResponse;
import io.elanus.role.proxy.api.SearchResponse;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.wire.proto.common.HighlightData;
import io.elanus.wire.proto.common.HighlightResult;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.MutationResult;
import io.elanus.wire.proto.milvus.QueryResults;
import io.elanus.wire.proto.milvus.SearchResults;
import io.elanus.wire.proto.newer.SearchResultDataPart;
import io.elanus.wire.proto.schema.LongArray;
import io.elanus.wire.proto.schema.SearchIteratorV2Results;
import io.elanus.wire.proto.schema.SearchResultData;
import io.elanus.wire.status.WireStatus;
import java.util.Arrays;
import java.util.List;

/// Converts the results of writes, searches and queries to protobuf responses.
///
/// Thread-safe.
public final class ResultWriter {
  /// Field number of `QueryResults.element_indices`, which was added after Milvus 2.6.
  private static final int QUERY_ELEMENT_INDICES = 7;

  private ResultWriter() {}

  /// Returns the response to a successful write, which lists the offsets below `rows` in
  /// `succ_index`.
  public static MutationResult toMutationResult(WriteResponse response, int rows) {
    MutationResult.Builder out =
        MutationResult.newBuilder()
            .setStatus(WireStatus.success())
            .setIDs(FieldDataWriter.writeIds(response.keys()))
            .setAcknowledged(true)
            .setInsertCnt(response.inserted())
            .setDeleteCnt(response.deleted())
            .setUpsertCnt(response.upserted())
            .setTimestamp(response.timestamp().value());
    for (int i = 0; i < rows; i++) {
      if (response.skipped().get(i)) {
        out.addErrIndex(i);
      } else {
        out.addSuccIndex(i);
      }
    }
    return out.build();
  }

  /// Returns the response to a failed write, which lists the offsets below `rows` in `err_index`.
  public static MutationResult toFailedMutation(Status status, int rows) {
    MutationResult.Builder out = MutationResult.newBuilder().setStatus(status);
    for (int i = 0; i < rows; i++) {
      out.addErrIndex(i);
    }
    return out.build();
  }

  /// Returns the response to a search or hybrid search.
  public static SearchResults toSearchResults(SearchResponse response) {
    SearchResultData.Builder data =
        SearchResultData.newBuilder()
            .setNumQueries(response.counts().length)
            .setTopK(response.fields().topK())
            .setIds(FieldDataWriter.writeIds(response.keys()))
            .setAllSearchCount(response.stats().searchedRows())
            .addAllRecalls(response.stats().recalls())
            .addAllOutputFields(response.fields().outputNames())
            .setPrimaryFieldName(response.fields().primaryField());
    for (float score : response.scores()) {
      data.addScores(score);
    }
    for (int count : response.counts()) {
      data.addTopks(count);
    }
    data.addAllFieldsData(StructFieldConverter.write(response.fields().columns()));
    List<NamedColumn> groups = response.fields().groups();
    SearchResultDataPart.Builder extension = SearchResultDataPart.newBuilder();
    // The 2.6 message has room for only one group-by field.
    if (groups.size() == 1) {
      data.setGroupByFieldValue(FieldDataWriter.write(groups.getFirst()));
    } else {
      groups.forEach(group -> extension.addGroupByFieldValues(FieldDataWriter.write(group)));
    }
    SearchAggregationConverter.write(response.fields().buckets(), extension);
    Column elements = response.fields().elements();
    if (elements != null) {
      LongArray.Builder offsets = LongArray.newBuilder();
      for (int i = 0; i < elements.rows(); i++) {
        offsets.addData(elements.integerAt(i));
      }
      data.setElementIndices(offsets);
    }
    response
        .fields()
        .highlights()
        .forEach(highlight -> data.addHighlightResults(toHighlightResult(highlight)));
    String token = response.paging().token();
    if (token != null) {
      data.setSearchIteratorV2Results(
          SearchIteratorV2Results.newBuilder()
              .setToken(token)
              .setLastBound(response.paging().lastBound()));
    }
    return SearchResults.newBuilder()
        .setStatus(WireStatus.success())
        .setResults(withExtension(data, extension))
        .setCollectionName(response.collection())
        .setSessionTs(response.paging().sessionTs().value())
        .build();
  }

  /// Adds the fields introduced after Milvus 2.6, which the 2.6 message keeps as unknown fields.
  private static SearchResultData withExtension(
      SearchResultData.Builder data, SearchResultDataPart.Builder extension) {
    try {
      return data.mergeFrom(extension.build().toByteString()).build();
    } catch (InvalidProtocolBufferException e) {
      throw new IllegalStateException(e); // Unreachable: the bytes were just serialized.
    }
  }

  private static HighlightResult toHighlightResult(SearchResponse.Highlight highlight) {
    HighlightResult.Builder out = HighlightResult.newBuilder().setFieldName(highlight.field());
    for (List<String> fragments : highlight.fragments()) {
      out.addDatas(HighlightData.newBuilder().addAllFragments(fragments));
    }
    return out.build();
  }

  /// Returns the response to a query.
  public static QueryResults toQueryResults(QueryResponse response) {
    QueryResults.Builder out =
        QueryResults.newBuilder()
            .setStatus(WireStatus.success())
            .setCollectionName(response.collection())
            .addAllOutputFields(response.outputNames())
            .setPrimaryFieldName(response.primaryField())
            .setSessionTs(response.sessionTs().value());
    out.addAllFieldsData(StructFieldConverter.write(response.columns()));
    if (!response.elements().isEmpty()) {
      UnknownFieldSet.Field.Builder rows = UnknownFieldSet.Field.newBuilder();
      response.elements().forEach(offsets -> rows.addLengthDelimited(toElementIndices(offsets)));
      out.setUnknownFields(
          UnknownFieldSet.newBuilder().addField(QUERY_ELEMENT_INDICES, rows.build()).build());
    }
    return out.build();
  }

  /// Serializes an `ElementIndices` message, whose field 1 is a LongArray.
  private static ByteString toElementIndices(int[] offsets) {
    LongArray.Builder indices = LongArray.newBuilder();
    Arrays.stream(offsets).forEach(indices::addData);
    var field =
        UnknownFieldSet.Field.newBuilder().addLengthDelimited(indices.build().toByteString());
    return UnknownFieldSet.newBuilder().addField(1, field.build()).build().toByteString();
  }
}
