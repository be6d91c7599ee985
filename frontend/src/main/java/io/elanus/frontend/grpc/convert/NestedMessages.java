package io.elanus.frontend.grpc.convert;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Parser;
import io.elanus.base.error.DbException;

/// Parses the messages that a request carries in serialized form.
final class NestedMessages {
  private NestedMessages() {}

  /// Throws PARAMETER_INVALID, naming `subject`, if `bytes` is malformed.
  static <T> T parse(Parser<T> parser, ByteString bytes, String subject) {
    try {
      return parser.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      throw DbException.invalid(subject + " can't be read: " + e.getMessage()).causedBy(e);
    }
  }
}
