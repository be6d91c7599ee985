package io.elanus.frontend.grpc;

import com.google.protobuf.Descriptors.FieldDescriptor;
import io.elanus.frontend.request.TextLimits;

/// Applies the [TextLimits] to the strings of one gRPC request before they are parsed. A string is
/// a name unless it is listed here, so the fields of a new RPC are limited by default.
///
/// Not thread-safe.
final class RequestStrings {
  private final TextLimits limits = new TextLimits();

  /// Counts a string of `length` bytes, or throws PARAMETER_INVALID if it exceeds a limit.
  void add(FieldDescriptor field, int length) {
    switch (field.getName()) {
      // Rows, keys, filters and template values are bounded by their memory reservations.
      case "data", "expr", "dsl", "string_val", "str_pk" -> {}
      case "value", "description", "string_data", "analyzer_params", "request", "request_type" ->
          limits.addOption(field.getName(), length);
      default -> limits.addName(field.getName(), length);
    }
  }
}
