package io.elanus.common.upgrade;

import static io.elanus.common.upgrade.OldJson.defaultTo;
import static io.elanus.common.upgrade.OldJson.defaultToEmpty;
import static io.elanus.common.upgrade.OldJson.objectsAt;
import static io.elanus.common.upgrade.OldJson.rename;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.id.MessageId;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteReceipt;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// Converts the metadata entries of cluster versions 1 to 4, and the manifests of their backups.
/// Versions 5 and 6 have the records of version 7. Methods throw DATA_INTEGRITY for corrupt input.
///
/// Thread-safe.
public final class OldRecords {
  private static final String TASKS = "broadcast/task/";
  private static final String TASK_MESSAGES = "broadcast/message/";
  private static final int TASK_VERSION = 2;
  private static final int TOMBSTONE = 3;
  private static final String TOPOLOGY = "catalog/replication";
  private static final String REPLICATION_STATE = "catalog/replication-state";

  private OldRecords() {}

  /// Returns the entries that replace one, which need not include its key.
  ///
  /// @param clusterId the name of this deployment in a replication topology
  static Map<String, byte[]> convertEntry(String key, byte[] value, String clusterId) {
    if (key.startsWith(TASKS)) {
      return broadcastTask(key, value);
    }
    if (key.equals(TOPOLOGY)) {
      // The builds that stored only the topology never started its links.
      ReplicationState state =
          ReplicationState.NONE.after(
              clusterId,
              WireJson.read(value, ReplicateConfig.class),
              new ReplicationState.Change(false, 0, 0, null),
              List.of());
      return Map.of(REPLICATION_STATE, WireJson.write(state));
    }
    return Map.of(key, convert(key, value));
  }

  /// Returns the current value of an entry that keeps its key. A record whose class this module can
  /// see is also decoded, so that a gap in the rules fails the conversion instead of the server.
  public static byte[] convert(String key, byte[] value) {
    String[] names = key.split("/", -1);
    if (names[0].equals("streaming") && names.length > 2) {
      return switch (names[2]) {
        case "state" -> channelState(value);
        case "flush" -> OldJson.convert(value, _ -> {});
        case "receipts" -> receipts(value);
        default -> value;
      };
    }
    return switch (names.length < 2 ? key : names[0] + "/" + names[1]) {
      case "broadcast/message" -> OldMessages.convert(value);
      case "catalog/collection" -> checked(value, _ -> {}, CollectionMeta.class);
      case "catalog/snapshot" -> checked(value, _ -> {}, SnapshotMeta.class);
      case "catalog/user" -> checked(value, user -> defaultToEmpty(user, "roles"), UserMeta.class);
      case "catalog/file-resource" ->
          checked(value, OldRecords::fileResource, FileResourceMeta.class);
      case "catalog/start" ->
          OldJson.convert(
              value, start -> objectsAt(start, "channels").forEach(OldRecords::checkpoint));
      case REPLICATION_STATE ->
          checked(value, OldRecords::replicationState, ReplicationState.class);
      case "coord/backup-origin" -> OldJson.convert(value, OldRecords::origin);
      case "coord/group-nodes" ->
          OldJson.convert(value, groups -> defaultToEmpty(groups, "splits"));
      case "import/job" -> OldJson.convert(value, OldRecords::importJob);
      case "import/file" -> OldJson.convert(value, _ -> {});
      case "segments/checkpoint" -> checked(value, OldRecords::checkpoint, ChannelCheckpoint.class);
      case "segments/seg" -> OldJson.convert(value, OldRecords::segment);
      default -> value;
    };
  }

  /// Returns the JSON of a backup's manifest with the version [ClusterVersion#MINIMUM]. The sizes
  /// of its files stay as they are, because their paths in the repository derive from them.
  public static byte[] backupManifest(byte[] json) {
    return OldJson.convert(
        json,
        manifest -> {
          manifest.put("version", ClusterVersion.MINIMUM);
          defaultToEmpty(manifest, "omitted");
          objectsAt(manifest, "origin").forEach(OldRecords::origin);
          ArrayNode definitions = manifest.withArrayProperty("definitions");
          for (int i = 0; i < definitions.size(); i++) {
            definitions.set(i, OldMessages.convert(definitions.get(i).binaryValue()));
          }
          ObjectNode access = manifest.withObjectProperty("access");
          for (String name : List.copyOf(access.propertyNames())) {
            access.put(name, OldMessages.convert(access.get(name).binaryValue()));
          }
        });
  }

  private static byte[] checked(byte[] value, Consumer<ObjectNode> edit, Class<?> type) {
    byte[] converted = OldJson.convert(value, edit);
    WireJson.read(converted, type);
    return converted;
  }

  static void fileResource(ObjectNode resource) {
    rename(resource, "content", "contentPath");
  }

  private static void checkpoint(ObjectNode checkpoint) {
    rename(checkpoint, "truncatedTo", "truncationTick");
    rename(checkpoint, "emptiedTo", "emptyCompactionTick");
    defaultTo(checkpoint, "truncationTick", HybridTs.ZERO);
    defaultTo(checkpoint, "emptyCompactionTick", HybridTs.ZERO);
  }

  private static void origin(ObjectNode origin) {
    rename(origin, "coordinators", "terms");
    defaultToEmpty(origin, "terms");
  }

  private static void importJob(ObjectNode job) {
    rename(job, "order", "request");
    defaultToEmpty(job, "commit");
    objectsAt(job, "request").forEach(request -> defaultTo(request, "options", Map.of()));
  }

  /// A segment once had a single replacement, or 0 for none.
  private static void segment(ObjectNode record) {
    JsonNode replacement = record.path("replacedBy");
    if (replacement.isNumber()) {
      ArrayNode list = record.putArray("replacedBy");
      if (replacement.longValue() != 0) {
        list.add(replacement);
      }
    }
  }

  /// An incomplete restore once named its backup as the source, and had no phase. It starts over.
  private static void replicationState(ObjectNode state) {
    if (state.path("source").asString("").startsWith(ReplicationState.RESTORE_SOURCE)) {
      state.remove(List.of("source", "config"));
      defaultTo(state, "config", ReplicateConfig.NONE);
      defaultTo(
          state,
          "restore",
          new ReplicationState.Restore(HybridTs.ZERO, ReplicationState.Restore.Phase.CLEARING));
    }
  }

  /// The first builds did not compress it.
  private static byte[] channelState(byte[] stored) {
    byte[] json = stored.length > 0 && stored[0] == '{' ? stored : Gzip.decompress(stored);
    return Gzip.compress(
        OldJson.convert(
            json,
            state -> {
              defaultToEmpty(state, "writers");
              objectsAt(state, "shards").forEach(shard -> defaultToEmpty(shard, "sealed"));
              objectsAt(state, "broadcasts").forEach(each -> defaultTo(each, "acks", "FAST"));
              for (String name : List.of("source", "salvage")) {
                for (ObjectNode checkpoint : objectsAt(state, name)) {
                  defaultTo(checkpoint, "pchannel", "");
                  defaultTo(checkpoint, "position", MessageId.NONE);
                }
              }
            }));
  }

  /// The owner of a receipt was an optional marker before it: a receipt with the tick zero, the
  /// user in `skipped` and the collection in `firstId`.
  private static byte[] receipts(byte[] stored) {
    ByteWriter out = new ByteWriter(stored.length);
    for (ByteReader in = new ByteReader(stored); in.remaining() > 0; ) {
      WriteReceipt first = WriteReceipt.readFrom(in);
      if (first.tick().isAfter(HybridTs.ZERO)) {
        first.writeTo(out.string("").i64(0));
      } else {
        out.string(new String(first.skipped(), StandardCharsets.UTF_8)).i64(first.firstId());
        WriteReceipt.readFrom(in).writeTo(out);
      }
    }
    return out.toArray();
  }

  /// An unfinished task contains its message. In version 1, so does a tombstone with an idempotency
  /// key, which now contains that key and has its message in a second entry.
  private static Map<String, byte[]> broadcastTask(String key, byte[] value) {
    ByteReader in = new ByteReader(value);
    int version = in.u8();
    int state = in.u8();
    ByteWriter out = new ByteWriter(value.length).u8(TASK_VERSION).u8(state).u8(in.u8());
    byte[] content = in.blob();
    byte[] copies = Arrays.copyOfRange(value, in.position(), value.length);
    if (state == TOMBSTONE && (version == TASK_VERSION || content.length == 0)) {
      return Map.of(key, out.blob(content).raw(copies, 0, copies.length).toArray());
    }
    byte[] converted = OldMessages.convert(content);
    WalMessage message = MessageCodec.decode(converted);
    if (state != TOMBSTONE) {
      return Map.of(key, out.blob(converted).raw(copies, 0, copies.length).toArray());
    }
    Map<String, String> properties = message.header().properties();
    String user = properties.get(MessageHeader.IDEMPOTENCY_USER);
    out.string(
        message.type().number()
            + (user == null ? "/" : "@" + user + "/")
            + properties.get(MessageHeader.IDEMPOTENCY_KEY));
    return Map.of(
        key,
        out.raw(copies, 0, copies.length).toArray(),
        TASK_MESSAGES + key.substring(TASKS.length()),
        converted);
  }
}
