package io.elanus.frontend.grpc.convert;

import io.elanus.common.ingest.NamedColumn;
import io.elanus.wire.proto.schema.FieldData;
import java.util.List;

/// Converts between columns and protobuf `FieldData`, for clients of the gRPC API.
public final class FieldDataCodec {
  private FieldDataCodec() {}

  /// Returns the columns of a query's result. Throws PARAMETER_INVALID for malformed data.
  public static List<NamedColumn> read(List<FieldData> fields) {
    return FieldDataReader.read(fields, List.of());
  }

  /// Returns the fields of an insert. They may share memory with the columns.
  public static List<FieldData> write(List<NamedColumn> columns) {
    return StructFieldConverter.write(columns);
  }
}
