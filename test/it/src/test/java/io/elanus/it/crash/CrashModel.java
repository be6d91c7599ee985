package io.elanus.it.crash;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The expected rows of one writer after a crash: the acknowledged state, plus at most one batch
/// with an unknown outcome, which must be applied entirely or not at all.
final class CrashModel {
  /// Maps each primary key to its new version, or to null for a delete.
  record Batch(Map<Long, @Nullable Long> changes) {}

  private final TreeMap<Long, Long> acknowledged = new TreeMap<>();
  private @Nullable Batch uncertain;

  /// Records a batch that is about to be sent.
  void recordSend(Batch batch) {
    uncertain = batch;
  }

  /// Records that the last batch was acknowledged.
  void recordAck() {
    Batch batch = uncertain;
    if (batch != null) {
      apply(batch, acknowledged);
    }
    uncertain = null;
  }

  List<Long> keys() {
    return new ArrayList<>(acknowledged.keySet());
  }

  private static void apply(Batch batch, Map<Long, Long> rows) {
    batch
        .changes()
        .forEach((key, version) -> {
          if (version == null) {
            rows.remove(key);
          } else {
            rows.put(key, version);
          }
        });
  }

  /// Compares the model with the server's rows and resolves the uncertain batch.
  ///
  /// @return a description of the mismatch, or an empty string if there is none
  String reconcile(Map<Long, Long> actual) {
    if (actual.equals(acknowledged)) {
      uncertain = null;
      return "";
    }
    Batch batch = uncertain;
    if (batch != null) {
      Map<Long, Long> withBatch = new TreeMap<>(acknowledged);
      apply(batch, withBatch);
      if (actual.equals(withBatch)) {
        acknowledged.clear();
        acknowledged.putAll(withBatch);
        uncertain = null;
        return "";
      }
    }
    return difference(actual);
  }

  private String difference(Map<Long, Long> actual) {
    Map<Long, Long> missing = new HashMap<>();
    Map<Long, Long> extra = new HashMap<>();
    acknowledged.forEach((key, version) -> {
      if (!version.equals(actual.get(key))) {
        missing.put(key, version);
      }
    });
    actual.forEach((key, version) -> {
      if (!version.equals(acknowledged.get(key))) {
        extra.put(key, version);
      }
    });
    return "acknowledged but not found: "
        + summarize(missing)
        + "; found but not acknowledged: "
        + summarize(extra)
        + "; uncertain batch: "
        + (uncertain == null ? "none" : summarize(uncertain.changes()));
  }

  private static String summarize(Map<Long, ? extends @Nullable Long> rows) {
    return rows.size()
        + " rows "
        + new TreeMap<>(rows)
            .toString()
            .transform(s -> s.length() > 300 ? s.substring(0, 300) + "…" : s);
  }
}
