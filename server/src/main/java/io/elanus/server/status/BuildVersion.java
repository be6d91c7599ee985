package io.elanus.server.status;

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
