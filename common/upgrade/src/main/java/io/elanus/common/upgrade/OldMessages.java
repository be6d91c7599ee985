package io.elanus.common.upgrade;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.wire.message.ChangeSet;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.message.WalMessage;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import tools.jackson.databind.node.ObjectNode;

/// Converts the WAL messages of cluster versions 1 to 4, of which only some JSON bodies differ.
///
/// A conversion cannot rewrite the log: Kafka's records are immutable, and the metadata and other
/// clusters refer to their positions. Old records therefore stay until the log is truncated, and
/// are converted whenever they are read. A current message passes unchanged.
///
/// Thread-safe.
public final class OldMessages {
  private static final int LAYOUT_REPLICATED = 2;

  /// The types that differ, by their numbers, with what [OldJson#convert] must do in addition.
  private static final Map<Long, Consumer<ObjectNode>> EDITS =
      Map.of(
          (long) MessageType.CREATE_COLLECTION.number(), _ -> {},
          (long) MessageType.ALTER_COLLECTION.number(), _ -> {},
          (long) MessageType.CREATE_SNAPSHOT.number(), _ -> {},
          (long) MessageType.ADD_FILE_RESOURCE.number(),
              body -> OldJson.objectsAt(body, "resource").forEach(OldRecords::fileResource),
          (long) MessageType.ALTER_ACCESS.number(), OldMessages::alterAccess);

  private OldMessages() {}

  /// Like [MessageCodec#decode(byte[], int, int)], for a log record of any cluster version.
  public static WalMessage decode(byte[] bytes, int from, int to) {
    ByteReader in = new ByteReader(bytes, from, to);
    // The layout of a newer release is left to the codec, which reports it.
    return (in.u8() & 0x0F) <= LAYOUT_REPLICATED && EDITS.containsKey(in.varint())
        ? MessageCodec.decode(convert(Arrays.copyOfRange(bytes, from, to)))
        : MessageCodec.decode(bytes, from, to);
  }

  /// Returns an encoded message in the current format, or throws DATA_INTEGRITY.
  public static byte[] convert(byte[] message) {
    ByteReader in = new ByteReader(message);
    boolean isReplicated = (in.u8() & 0x0F) == LAYOUT_REPLICATED;
    Consumer<ObjectNode> edit = EDITS.get(in.varint());
    if (edit == null) {
      return message;
    }
    in.string(); // The VChannel.
    in.skip(2 * Long.BYTES); // The time tick and the last confirmed position.
    in.varint(); // The transaction.
    in.blob(); // The broadcast header.
    if (isReplicated) {
      in.blob();
    }
    for (int properties = in.count(); properties > 0; properties--) {
      in.string();
      in.string();
    }
    ByteWriter out = new ByteWriter(message.length).raw(message, 0, in.position());
    return out.blob(OldJson.convert(in.blob(), edit)).toArray();
  }

  /// The first version of the message had only users.
  private static void alterAccess(ObjectNode body) {
    for (String name : List.of("roles", "grants", "groups")) {
      OldJson.defaultTo(body, name, ChangeSet.none());
    }
    OldJson.objectsAt(body, "users").forEach(user -> OldJson.defaultToEmpty(user, "roles"));
  }
}
