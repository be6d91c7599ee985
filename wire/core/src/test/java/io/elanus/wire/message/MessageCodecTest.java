package io.elanus.wire.message;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.PartitionMeta;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/// Tests round trips and version handling of WAL messages.
class MessageCodecTest {
  private static final PChannel PCHANNEL = PChannel.of("by-dev-rootcoord-dml", 0);
  private static final VChannel VCHANNEL = VChannel.of(PCHANNEL, new CollectionId(7), 0);

  @Test
  void roundTripsInsert() {
    ColumnBuilder ids = new ColumnBuilder(DataType.INT64, 0, 2);
    ids.addInteger(5);
    ids.addInteger(-6);
    ColumnBatch rows = new ColumnBatch(2, Map.of(new FieldId(100), ids.build()));
    Message.Insert insert =
        new Message.Insert(new CollectionId(7), new PartitionId(8), new SegmentId(9), 3, rows);

    Message.Insert read = (Message.Insert) roundTrip(WalMessage.of(VCHANNEL, insert)).body();

    assertThat(read.segmentId()).isEqualTo(new SegmentId(9));
    Column column = Objects.requireNonNull(read.rows().column(new FieldId(100)));
    assertThat(column.longAt(1)).isEqualTo(-6);
  }

  @Test
  void heapEstimateOfADdlMessageGrowsWithItsBody() {
    List<List<String>> files = Collections.nCopies(10_000, List.of("a.json"));
    WalMessage message =
        WalMessage.of(
            VCHANNEL,
            new Message.Import(1, new CollectionId(7), new PartitionId(8), files, Map.of()));

    assertThat(message.heapBytes()).isGreaterThan(64L * files.size());
    assertThat(roundTrip(message).heapBytes()).isEqualTo(message.heapBytes());
  }

  @Test
  void roundTripsHeader() {
    BroadcastHeader broadcast =
        new BroadcastHeader(
            new BroadcastId(4),
            List.of(VCHANNEL, PCHANNEL.controlChannel()),
            List.of(ResourceKey.sharedCluster()),
            true);
    MessageHeader header =
        new MessageHeader(
            VCHANNEL,
            new HybridTs(-5),
            new MessageId(3),
            17,
            broadcast,
            null,
            Map.of("_ik", "2:1:x"));
    Message.Delete delete =
        new Message.Delete(
            new CollectionId(7), Message.Delete.ALL_PARTITIONS, PrimaryKeys.of("a", "b"));

    WalMessage message = new WalMessage(header, delete);
    WalMessage copied =
        message.withHeader(
            header.withReplicate(
                new ReplicateHeader(
                    "by-prod",
                    VCHANNEL,
                    new MessageId(31),
                    new MessageId(30),
                    new HybridTs(Long.MAX_VALUE),
                    new HybridTs(29),
                    /* epoch= */ 28)));

    assertThat(roundTrip(message)).isEqualTo(message);
    assertThat(roundTrip(copied)).isEqualTo(copied);
  }

  @Test
  void usesLayoutOneWithoutReplicateHeader() {
    // Layout 1, type 10, the channel name (26 bytes), time tick 0, last confirmed -1, no
    // transaction, no broadcast header, no properties, and a keepalive of 10.
    byte[] first =
        HexFormat.of()
            .parseHex(
                "010a1a62792d6465762d726f6f74636f6f72642d646d6c5f305f377630"
                    + "0000000000000000ffffffffffffffff0000000a");
    WalMessage message = WalMessage.of(VCHANNEL, new Message.BeginTxn(10));

    assertThat(MessageCodec.decode(first)).isEqualTo(message);
    assertThat(MessageCodec.encode(message)).isEqualTo(first);
  }

  private static MessageHeader headerOf(BroadcastHeader broadcast) {
    return new MessageHeader(VCHANNEL, HybridTs.ZERO, MessageId.NONE, 0, broadcast, null, Map.of());
  }

  @Test
  void doesNotReuseCachedJsonOfModifiedCopy() {
    BroadcastHeader first =
        new BroadcastHeader(new BroadcastId(4), List.of(VCHANNEL), List.of(), false);
    BroadcastHeader second =
        new BroadcastHeader(new BroadcastId(5), List.of(VCHANNEL), List.of(), true);
    MessageHeader header = headerOf(first);
    WalMessage original = new WalMessage(header, new Message.DropDatabase(new DatabaseId(1), "a"));
    MessageCodec.encode(original);

    WalMessage otherBody = original.withBody(new Message.DropDatabase(new DatabaseId(2), "b"));
    WalMessage otherBroadcast = original.withHeader(headerOf(second));

    assertThat(roundTrip(otherBody)).isEqualTo(otherBody);
    assertThat(roundTrip(otherBroadcast)).isEqualTo(otherBroadcast);
    assertThat(roundTrip(original)).isEqualTo(original);
  }

  @Test
  void roundTripsCreateCollection() {
    FieldSchema key =
        FieldSchema.of(100, "id", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY);
    FieldSchema vector =
        FieldSchema.of(101, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "8"));
    FieldSchema withDefault =
        new FieldSchema(
            new FieldId(102),
            "grade",
            "",
            DataType.INT32,
            null,
            FieldSchema.Flags.NONE,
            Map.of(),
            new FieldSchema.DefaultValue.Integral(5));
    CollectionMeta meta =
        new CollectionMeta(
            new CollectionMeta.Owner(new DatabaseId(1), "default", new CollectionId(7)),
            new CollectionSchema("c", "", false, 0, List.of(key, vector, withDefault)),
            List.of(VCHANNEL),
            List.of(new PartitionMeta(new PartitionId(8), "_default", HybridTs.ZERO)),
            new CollectionMeta.Options(ConsistencyLevel.BOUNDED, Map.of("timezone", "UTC")),
            HybridTs.ZERO,
            HybridTs.ZERO);
    WalMessage message = WalMessage.of(VCHANNEL, new Message.CreateCollection(meta));

    assertThat(roundTrip(message)).isEqualTo(message);
  }

  @Test
  void rejectsNewerLayoutAsNonRetriable() {
    byte[] bytes = MessageCodec.encode(WalMessage.of(VCHANNEL, new Message.TimeTick()));
    bytes[0] = 9; // The version byte: layout 9.

    assertThatThrownBy(() -> MessageCodec.decode(bytes))
        .isInstanceOfSatisfying(
            DbException.class,
            e -> {
              assertThat(e.code()).isEqualTo(ErrorCode.OPERATION_UNSUPPORTED);
              assertThat(e.isRetriable()).isFalse();
            })
        .hasMessageContainingAll("format version 9", "reads up to 2", "the newer version");
  }

  @Test
  void rejectsNewerBodyVersion() {
    byte[] bytes = MessageCodec.encode(WalMessage.of(VCHANNEL, new Message.TimeTick()));
    bytes[0] = 0x11; // The version byte: body version 2, layout 1.

    assertThatThrownBy(() -> MessageCodec.decode(bytes))
        .hasMessageContainingAll("TIME_TICK", "format version 2", "reads up to 1");
  }

  @Test
  void rejectsLayoutZeroAsCorrupt() {
    byte[] bytes = MessageCodec.encode(WalMessage.of(VCHANNEL, new Message.TimeTick()));
    bytes[0] = 0;

    assertThatThrownBy(() -> MessageCodec.decode(bytes))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.DATA_INTEGRITY))
        .hasMessageContaining("version 0");
  }

  private static WalMessage roundTrip(WalMessage message) {
    return MessageCodec.decode(MessageCodec.encode(message));
  }
}
