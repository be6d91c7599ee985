package io.elanus.wire.meta;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;

/// The versions of the stored and internal RPC formats (rule S-08). A deployment writes only what
/// its stored *cluster version* allows, so that all builds which support that version can share its
/// data.
///
/// A released version is frozen, so a change of format raises [#LATEST]. See
/// docs/internals/format/README.md.
public final class ClusterVersion {
  /// The lowest version that this build reads. The data of lower ones is converted first.
  public static final int MINIMUM = 7;

  /// From this version on, segments share their lists, and an index of a named type may have only
  /// its codes.
  public static final int SHARED_LISTS = 8;

  /// From this version on, import jobs replace rows, and keys are looked up in released shards.
  public static final int UNIQUE_KEYS = 9;

  /// The first version in which a new field adopts the values of the dynamic key with its name.
  public static final int ADOPTED_KEYS = 9;

  /// From this version on, shards group rows by the elements of arrays and by buckets of numbers.
  public static final int FACETS = 10;

  /// The version that converted data gets. Its WAL may still have records of a version below
  /// [#MINIMUM].
  public static final int CONVERTED_DATA = 11;

  /// From this version on, every proxy enforces row policies.
  public static final int ROW_POLICIES = 12;

  /// From this version on, every node tolerates typos and prefixes in searches and in `text_match`.
  public static final int TYPOS = 13;

  /// From this version on, every process lists and cancels its running requests.
  public static final int RUNNING_REQUESTS = 14;

  /// From this version on, every proxy limits the rates of principals.
  public static final int PRINCIPAL_RATES = 14;

  /// From this version on, an import job under row policies commits through the WAL, where it
  /// conflicts with the writes whose keys were checked before.
  public static final int IMPORT_CONFLICTS = 14;

  public static final int LATEST = 14;

  /// The version to which tests upgrade. It has the formats of [#LATEST], and its number is so high
  /// that no release will take its data for its own.
  public static final int TESTING = 9999;

  private ClusterVersion() {}

  /// Throws OPERATION_UNSUPPORTED unless `current` is at least the version that `feature` needs.
  public static void require(int needed, int current, String feature) {
    if (current < needed) {
      throw DbException.withExactMessage(
          ErrorCode.OPERATION_UNSUPPORTED,
          "%s requires cluster version %d, but the version is %d; run 'elanus upgrade --yes'"
              .formatted(feature, needed, current));
    }
  }
}
