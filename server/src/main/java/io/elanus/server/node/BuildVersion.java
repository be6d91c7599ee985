package io.elanus.server.node;

/// Versions that the server reports.
///
/// Immutable.
public final class BuildVersion {
  /// The version of Elanus.
  public static final String PRODUCT = "0.1.0";

  /// The Milvus release whose API is implemented.
  public static final String MILVUS_API = "2.6";

  private BuildVersion() {}
}
