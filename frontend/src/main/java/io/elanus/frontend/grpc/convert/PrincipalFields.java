package io.elanus.frontend.grpc.convert;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.google.protobuf.UnknownFieldSet;
import io.elanus.base.error.DbException;
import io.elanus.wire.access.PrincipalClaim;
import io.elanus.wire.proto.milvus.DeleteRequest;
import io.elanus.wire.proto.milvus.HybridSearchRequest;
import io.elanus.wire.proto.milvus.InsertRequest;
import io.elanus.wire.proto.milvus.QueryRequest;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.milvus.UpsertRequest;
import java.util.List;
import java.util.Map;

/// Reads and writes `rls_principal` and `skip_rls`, which Milvus 3 added to the requests on rows,
/// and which therefore arrive as unknown fields.
///
/// Thread-safe.
public final class PrincipalFields {
  /// The field number of `rls_principal`. That of `skip_rls` is the next.
  private static final Map<Class<? extends Message>, Integer> NUMBERS =
      Map.of(
          InsertRequest.class, 10,
          UpsertRequest.class, 12,
          DeleteRequest.class, 10,
          SearchRequest.class, 25,
          HybridSearchRequest.class, 16,
          QueryRequest.class, 15);

  private PrincipalFields() {}

  /// Returns the claim of a request. Throws PARAMETER_INVALID if it is invalid, or if a sub-search
  /// makes another one.
  public static PrincipalClaim read(Message request) {
    PrincipalClaim claim = readOwn(request);
    if (request instanceof HybridSearchRequest hybrid) {
      for (SearchRequest sub : hybrid.getRequestsList()) {
        PrincipalClaim own = readOwn(sub);
        if (!own.equals(PrincipalClaim.NONE) && !own.equals(claim)) {
          throw DbException.invalid(
              "rls_principal and skip_rls must be set on the hybrid search, not on a sub-search");
        }
      }
    }
    return claim;
  }

  /// Returns `request` with the fields of `claim`, if it is a request on rows.
  public static Message write(Message request, PrincipalClaim claim) {
    Integer number = NUMBERS.get(request.getClass());
    if (number == null || claim.equals(PrincipalClaim.NONE)) {
      return request;
    }
    UnknownFieldSet fields =
        UnknownFieldSet.newBuilder()
            .mergeLengthDelimitedField(number, ByteString.copyFromUtf8(claim.principal()))
            .mergeVarintField(number + 1, claim.skipsPolicies() ? 1 : 0)
            .build();
    return request.toBuilder().mergeUnknownFields(fields).build();
  }

  private static PrincipalClaim readOwn(Message request) {
    UnknownFieldSet unknown = request.getUnknownFields();
    Integer number = unknown.isEmpty() ? null : NUMBERS.get(request.getClass());
    if (number == null) {
      return PrincipalClaim.NONE;
    }
    // As for any singular field, the last value counts.
    List<ByteString> names = unknown.getField(number).getLengthDelimitedList();
    List<Long> skips = unknown.getField(number + 1).getVarintList();
    ByteString name = names.isEmpty() ? ByteString.EMPTY : names.getLast();
    if (!name.isValidUtf8()) {
      throw DbException.invalid("rls_principal is not valid UTF-8");
    }
    return new PrincipalClaim(name.toStringUtf8(), !skips.isEmpty() && skips.getLast() != 0);
  }
}
