package io.elanus.cli.replication;

import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.service.ReplicationResponse.LinkStatus;
import io.elanus.wire.service.ReplicationResponse.ReplicationStatus;
import io.elanus.wire.service.ReplicationResponse.ResyncPlan;
import io.elanus.wire.service.ReplicationResponse.Unreplicated;
import io.elanus.wire.service.ReplicationResponse.Verification;
import java.util.Locale;

/// Formats the responses of replication commands for a terminal.
final class ReplicationReport {
  private ReplicationReport() {}

  static String status(ReplicationStatus status) {
    StringBuilder text = new StringBuilder("cluster " + status.id() + ": " + role(status));
    if (!status.links().isEmpty()) {
      text.append(
          "\n\n%-20s %-13s %9s %10s  %s".formatted("TARGET", "STATE", "LAG", "BEHIND", "URI"));
    }
    for (LinkStatus link : status.links()) {
      Cluster cluster = status.state().config().cluster(link.target());
      text.append(
          String.format(
              Locale.ROOT,
              "\n%-20s %-13s %7.2f s %10s  %s",
              link.target(),
              link.state(),
              link.lagMs() / 1000.0,
              bytes(link.lagBytes()),
              cluster == null ? "" : cluster.connection().uri()));
      if (link.totalBytes() > 0) {
        text.append("\n  initial copy: ").append(copied(link));
      }
      if (!link.detail().isEmpty()) {
        text.append("\n  ").append(link.detail());
      }
    }
    return text.toString();
  }

  private static String role(ReplicationStatus status) {
    ReplicationState state = status.state();
    if (state.restore() != null) {
      return "read-only until 'elanus restore' has completed";
    }
    if (state.isPrimary()) {
      return (status.links().isEmpty() ? "primary without secondaries" : "primary")
          + (state.promotedFrom() == null
              ? ""
              : ", force promoted in place of " + state.promotedFrom());
    }
    return String.format(
        Locale.ROOT,
        "secondary of %s%s; last contact %.1f s ago",
        state.source(),
        state.epoch() == 0 ? ", without a complete copy" : "",
        status.silenceMs() / 1000.0);
  }

  static String copied(LinkStatus link) {
    return bytes(link.copiedBytes())
        + " of "
        + bytes(link.totalBytes())
        + " ("
        + 100 * link.copiedBytes() / Math.max(1, link.totalBytes())
        + " %)";
  }

  static String bytes(long bytes) {
    if (bytes < 1000) {
      return bytes + " B";
    }
    int power = Math.min(4, (int) (Math.log10((double) bytes) / 3));
    return String.format(
        Locale.ROOT, "%.1f %cB", bytes / Math.pow(1000, power), " kMGT".charAt(power));
  }

  static String verification(String primary, String target, Verification result) {
    String verdict =
        result.differenceCount() > 0
            ? " DIFFERS from " + primary + " in " + count(result.differenceCount(), "place")
            : result.inconclusive().isEmpty()
                ? " matches " + primary
                : " matches " + primary + ", except for collections whose rows expire";
    StringBuilder text =
        new StringBuilder(
            "%s%s: compared %s in %s, and %s"
                .formatted(
                    target,
                    verdict,
                    count(result.rows(), "row"),
                    count(result.collections(), "collection"),
                    count(result.objects(), "metadata object")));
    result.differences().forEach(difference -> text.append("\n  ").append(difference));
    result
        .inconclusive()
        .forEach(difference ->
            text.append("\n  inconclusive, because rows expire: ").append(difference));
    return text.toString();
  }

  static String plan(String target, ResyncPlan plan) {
    StringBuilder text =
        new StringBuilder(
            "A resync discards everything on "
                + target
                + ": "
                + plan.discarded()
                + ", and its users and roles.");
    if (plan.warning() != null) {
      text.append("\nWARNING: " + plan.warning() + ", so it probably has the newer data.");
    }
    Unreplicated unreplicated = plan.unreplicated();
    if (unreplicated == null) {
      return text.toString();
    }
    if (!unreplicated.changes().isEmpty()) {
      text.append("\nThese writes exist only on " + target + " and will be lost:");
      unreplicated.changes().forEach(change -> text.append("\n  ").append(change));
    }
    if (!unreplicated.complete()) {
      text.append(
          "\nThe log of " + target + " no longer shows all writes that were never replicated.");
    } else if (unreplicated.changes().isEmpty()) {
      text.append("\nAll its writes had been replicated before the promotion.");
    }
    return text.toString();
  }

  private static String count(long number, String noun) {
    return number + " " + noun + (number == 1 ? "" : "s");
  }
}
