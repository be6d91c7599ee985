package io.elanus.wire.service;

import io.elanus.base.id.PChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The state of a whole deployment at one timestamp. The catalog consists of the broadcasts that
/// would create it, in the WAL encoding and in a valid order.
///
/// @param ts the timestamp at which the rows are read; files may also contain later rows and
///   deletes
/// @param version the cluster version of the source
/// @param pchannels its PChannels in index order
/// @param queryNodes the number of its QueryNodes
/// @param definitions everything that rows depend on
/// @param access the users, roles, grants and privilege groups, by a name that is the same on all
///   clusters
/// @param loads the load configurations
/// @param segments the segments of all collections
/// @param deltas their delta logs
/// @param origin the deployment, or null in the backup of a resync
/// @param omitted the qualified names of the collections that were left out, because a job had
///   added only some of its rows
/// @param hadLogins whether the data has required logins, so that a server without them refuses it
public record BackupManifest(
    HybridTs ts,
    int version,
    List<PChannel> pchannels,
    int queryNodes,
    List<byte[]> definitions,
    Map<String, byte[]> access,
    List<byte[]> loads,
    List<SegmentMeta> segments,
    List<DeltaLogMeta> deltas,
    @Nullable Origin origin,
    List<String> omitted,
    boolean hadLogins) {
  /// The key under which [ReplicationRequest.ReadBackup] serves the manifest's JSON.
  public static final String KEY = "manifest";

  public BackupManifest {
    omitted = List.copyOf(omitted);
  }

  /// Distinguishes the backups of one deployment from those of another.
  ///
  /// @param id chosen at random for the deployment's first backup, and again by each restore
  /// @param predecessorTs the timestamp of the backup after which a restored deployment may
  ///   continue its location, or null
  /// @param terms the latest coordinators that began a backup, oldest first. Two copies of a data
  ///   directory share the id, but continue this list differently.
  public record Origin(long id, @Nullable HybridTs predecessorTs, List<Term> terms) {
    private static final int MAX_TERMS = 1000;

    public Origin {
      terms = List.copyOf(terms);
    }

    public Origin(long id, @Nullable HybridTs predecessorTs) {
      this(id, predecessorTs, List.of());
    }

    /// Returns the origin of the next backup, which the coordinator with the id `term` begins.
    public Origin next(long term) {
      List<Term> continued = new ArrayList<>(terms);
      long earlier = isIn(term) ? continued.removeLast().backups() : 0;
      continued.add(new Term(term, earlier + 1));
      return new Origin(
          id,
          predecessorTs,
          continued.subList(continued.size() > MAX_TERMS ? 1 : 0, continued.size()));
    }

    private boolean isIn(long term) {
      return !terms.isEmpty() && terms.getLast().id() == term;
    }

    /// Returns whether this deployment's metadata descends from that of `earlier`. The backups of
    /// one coordinator do so in any order, because they can overlap.
    public boolean continues(Origin earlier) {
      if (id != earlier.id || earlier.terms.isEmpty()) {
        return id == earlier.id;
      }
      Term last = earlier.terms.getLast();
      return isIn(last.id())
          || terms.stream()
              .anyMatch(term -> term.id() == last.id() && term.backups() >= last.backups());
    }
  }

  /// The number of `backups` that the coordinator with the random `id` has begun.
  public record Term(long id, long backups) {}
}
