package io.elanus.server.management;

import java.util.List;
import org.jspecify.annotations.Nullable;

/// What a process shows of itself: the status page is made of it, and it is the JSON at
/// `/api/v1/_cluster/info`, member by member.
///
/// Immutable.
public record NodeState(
    Server server,
    List<Collection> collections,
    List<Channel> channels,
    List<Broadcast> broadcasts,
    List<Waiting> waiting,
    List<Lock> locks) {
  public NodeState {
    collections = List.copyOf(collections);
    channels = List.copyOf(channels);
    broadcasts = List.copyOf(broadcasts);
    waiting = List.copyOf(waiting);
    locks = List.copyOf(locks);
  }

  /// @param state `healthy`, or `abnormal: ` and why
  /// @param roles names of the process's roles
  /// @param contract release of Milvus's contract that is spoken
  /// @param clients address of the client port, empty when there is none
  /// @param data where everything is stored
  /// @param coordinatorTerm rises with each start of a coordinator; 0 unless this process is the
  ///   active one
  public record Server(
      String state,
      long nodeId,
      List<String> roles,
      String version,
      String contract,
      String clients,
      String data,
      long uptimeSeconds,
      long coordinatorTerm,
      Memory memory) {
    public Server {
      roles = List.copyOf(roles);
    }
  }

  /// Bytes; `resident` is of the whole process, null where the system doesn't tell.
  public record Memory(long heapUsed, long heapMax, @Nullable Long resident) {}

  /// @param load `not loaded`, `loading` or `loaded`
  /// @param loadedPercent 0 to 100
  /// @param rows as GetCollectionStatistics counts them: deleted rows count until a compaction
  public record Collection(
      String database,
      String name,
      String load,
      int loadedPercent,
      long rows,
      List<Index> indexes,
      int fields,
      int partitions,
      int shards) {
    public Collection {
      indexes = List.copyOf(indexes);
    }
  }

  /// @param state `unissued`, `in progress`, `finished` or `failed`
  public record Index(
      String name,
      String type,
      String state,
      long indexedRows,
      long totalRows,
      String failReason) {}

  /// A physical channel of the log.
  ///
  /// @param open whether a node serves it
  /// @param node its owner, null while it has none
  /// @param term rises with each owner
  /// @param lastTick the largest tick decided there, as text for it has more digits than a JSON
  ///   number is safe with; null when its node doesn't tell
  /// @param lagMs how far the slowest of `shards` is behind the wall clock; null without shards
  public record Channel(
      String name,
      boolean open,
      @Nullable Long node,
      long term,
      @Nullable String lastTick,
      @Nullable Long lagMs,
      List<Shard> shards) {
    public Channel {
      shards = List.copyOf(shards);
    }
  }

  /// A loaded shard of the channel: its ServiceTime, and how far that is behind the wall clock.
  public record Shard(String name, String serviceTime, long lagMs) {}

  /// A DDL that is under way (rule B-42).
  ///
  /// @param state what it waits for: `appending`, `acknowledging`, `queued` behind an earlier
  ///   callback, or `callback`
  /// @param request under which it holds its keys
  /// @param keys what it holds, `DOMAIN:name`
  public record Broadcast(
      long id,
      String type,
      String state,
      String request,
      long ageMs,
      List<String> keys,
      Progress progress) {
    public Broadcast {
      keys = List.copyOf(keys);
    }
  }

  /// How far a broadcast is; `lastError` is empty when nothing failed.
  public record Progress(
      List<Copy> copies, int appendRetries, int callbackRetries, String lastError) {
    public Progress {
      copies = List.copyOf(copies);
    }
  }

  /// A target of a broadcast.
  public record Copy(String channel, boolean appended, boolean acked) {}

  /// A request that has to wait for a key before it can begin.
  public record Waiting(String request, long ageMs, List<String> holds, String waitsFor) {
    public Waiting {
      holds = List.copyOf(holds);
    }
  }

  /// A key that requests hold, with the ids of those that hold it and of those that wait, first
  /// come first.
  public record Lock(String key, boolean exclusive, List<String> heldBy, List<String> waitedForBy) {
    public Lock {
      heldBy = List.copyOf(heldBy);
      waitedForBy = List.copyOf(waitedForBy);
    }
  }
}
