package io.elanus.server.management;

import java.util.List;
import org.jspecify.annotations.Nullable;

/// A snapshot of a process's state. It is serialized at `/api/v1/_cluster/info`, so the component
/// names are part of that API. The lists are empty except on the active coordinator.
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

  /// The identity and health of the process.
  ///
  /// @param state `healthy`, or `abnormal: ` followed by the reason
  /// @param contract the Milvus release whose wire contract is implemented
  /// @param clients address of the client port, or empty without one
  /// @param data a description of the storage location
  /// @param coordinatorTerm the leader's term, or 0 unless this process is the active coordinator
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

  /// Memory usage in bytes. `resident` is the process's RSS, or null if the platform does not
  /// report it.
  public record Memory(long heapUsed, long heapMax, @Nullable Long resident) {}

  /// A summary of one collection.
  ///
  /// @param load `not loaded`, `loading` or `loaded`
  /// @param loadedPercent 0 to 100
  /// @param rows the count of GetCollectionStatistics, which includes deleted rows until compaction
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

  /// The build progress of an index.
  ///
  /// @param state `unissued`, `in progress`, `finished` or `failed`
  public record Index(
      String name,
      String type,
      String state,
      long indexedRows,
      long totalRows,
      String failReason) {}

  /// The state of a PChannel.
  ///
  /// @param node id of the owning StreamingNode, or null while the channel is unassigned
  /// @param term incremented with each assignment
  /// @param lastTick the latest time tick, as a string because it exceeds 2^53; null if the owner
  ///   did not respond
  /// @param lagMs the largest lag among `shards`, or null without shards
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

  /// The ServiceTime of a loaded shard and its lag behind the wall clock.
  ///
  /// @param collection its database and name, or null if it has been dropped
  /// @param waitingReads the number of reads that wait for their guarantee timestamp
  /// @param highestGuarantee the highest of those timestamps, or null
  public record Shard(
      String name,
      @Nullable String collection,
      String serviceTime,
      long lagMs,
      int waitingReads,
      @Nullable String highestGuarantee) {}

  /// A broadcast in progress (rule B-42).
  ///
  /// @param state `appending`, `acknowledging`, `queued` behind an earlier callback, or `callback`
  /// @param request id of the request that holds the locks
  /// @param keys the locked resource keys, as `DOMAIN:name`
  /// @param progress the per-channel progress and the last error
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

  /// The delivery progress of a broadcast. `lastError` is empty if no attempt has failed.
  public record Progress(
      List<Copy> copies, int appendRetries, int callbackRetries, String lastError) {
    public Progress {
      copies = List.copyOf(copies);
    }
  }

  /// The delivery state of a broadcast on one target VChannel.
  public record Copy(String channel, boolean appended, boolean acked) {}

  /// A DDL request that is blocked on a resource lock.
  public record Waiting(String request, long ageMs, List<String> holds, String waitsFor) {
    public Waiting {
      holds = List.copyOf(holds);
    }
  }

  /// A resource lock with the request ids of its holders and, in FIFO order, its waiters.
  public record Lock(String key, boolean exclusive, List<String> heldBy, List<String> waitedForBy) {
    public Lock {
      heldBy = List.copyOf(heldBy);
      waitedForBy = List.copyOf(waitedForBy);
    }
  }
}
