package io.elanus.server.embedded;

import io.elanus.server.config.StartupException;

/// Detects an outdated protobuf or gRPC version on the application's class path at startup. It
/// would otherwise cause a linkage error in the first request.
final class ClassPathCheck {
  private ClassPathCheck() {}

  static void check() throws StartupException {
    try {
      // Initializing generated classes validates the protobuf runtime and links against gRPC.
      for (String name :
          new String[] {
            "io.elanus.wire.proto.common.MsgBase", "io.elanus.wire.proto.milvus.MilvusServiceGrpc"
          }) {
        Class.forName(name);
      }
    } catch (LinkageError | ClassNotFoundException e) {
      throw new StartupException(
          "protobuf or gRPC on the class path is older than Elanus needs ("
              + e
              + "); depend on io.elanus:elanus-embedded instead of elanus-server",
          e);
    }
  }
}
