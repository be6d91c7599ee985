package io.elanus.dist;

import io.elanus.server.node.BuildVersion;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;

/// Formats the output of `elanus version`.
final class Version {
  private Version() {}

  static String text() throws IOException {
    return "elanus %s (commit %s, Milvus contract %s)\nJDK %s"
        .formatted(BuildVersion.PRODUCT, commit(), BuildVersion.CONTRACT, Runtime.version());
  }

  /// Returns the commit that the build recorded, or `unknown` for a build outside a Git checkout.
  private static String commit() throws IOException {
    try (InputStream in = Version.class.getResourceAsStream("commit.txt")) {
      String commit =
          in == null ? "" : new String(in.readAllBytes(), StandardCharsets.UTF_8).strip();
      return commit.isEmpty() ? "unknown" : commit;
    }
  }
}
