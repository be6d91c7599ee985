package io.elanus.wire.service;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.ReplicateHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.meta.ReplicateCheckpoint;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicateConfig.Connection;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.service.DataNodeService.RowChecksum;
import io.elanus.wire.service.ReplicationRequest.BeginCopy;
import io.elanus.wire.service.ReplicationRequest.ChangeTopology;
import io.elanus.wire.service.ReplicationRequest.Describe;
import io.elanus.wire.service.ReplicationRequest.FindStatus;
import io.elanus.wire.service.ReplicationRequest.FindUnreplicated;
import io.elanus.wire.service.ReplicationRequest.Heartbeat;
import io.elanus.wire.service.ReplicationRequest.PutObject;
import io.elanus.wire.service.ReplicationRequest.Resync;
import io.elanus.wire.service.ReplicationResponse.Accepted;
import io.elanus.wire.service.ReplicationResponse.ChannelLag;
import io.elanus.wire.service.ReplicationResponse.ChannelLog;
import io.elanus.wire.service.ReplicationResponse.Checksums;
import io.elanus.wire.service.ReplicationResponse.ClusterState;
import io.elanus.wire.service.ReplicationResponse.Contents;
import io.elanus.wire.service.ReplicationResponse.LinkState;
import io.elanus.wire.service.ReplicationResponse.LinkStatus;
import io.elanus.wire.service.ReplicationResponse.ReplicationStatus;
import io.elanus.wire.service.ReplicationResponse.ResyncPlan;
import io.elanus.wire.service.StreamingService.LogEntry;
import io.elanus.wire.service.StreamingService.LogState;
import io.elanus.wire.service.StreamingService.ReplicateEntries;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the encoding between clusters.
class ReplicationCodecTest {
  private static final PChannel PCHANNEL = PChannel.of("west-rootcoord-dml", 0);
  private static final ReplicateConfig TOPOLOGY =
      new ReplicateConfig(
          List.of(
              new Cluster("west", new Connection("http://west", "root:secret"), List.of(PCHANNEL))),
          List.of());
  private static final ReplicateCheckpoint CHECKPOINT =
      new ReplicateCheckpoint(
          "east",
          "east-rootcoord-dml_0",
          /* epoch= */ 3,
          new MessageId(4),
          new HybridTs(Long.MAX_VALUE));
  private static final ReplicateEntries BATCH =
      new ReplicateEntries(
          PCHANNEL,
          List.of(
              new LogEntry(new MessageId(1), new MessageId(1), List.of(delete(1))),
              new LogEntry(new MessageId(2), new MessageId(5), List.of(delete(2, 3), delete(4)))));

  private static WalMessage delete(long... keys) {
    CollectionId collection = new CollectionId(7);
    WalMessage message =
        WalMessage.of(
            VChannel.of(PCHANNEL, collection, 0),
            new Message.Delete(collection, Message.Delete.ALL_PARTITIONS, PrimaryKeys.of(keys)));
    return message.withHeader(
        message
            .header()
            .withReplicate(
                new ReplicateHeader(
                    "east",
                    message.vchannel(),
                    new MessageId(2),
                    new MessageId(1),
                    new HybridTs(9),
                    new HybridTs(8),
                    /* epoch= */ 3)));
  }

  private static byte[] bytes(ByteBuffer buffer) {
    byte[] bytes = new byte[buffer.remaining()];
    buffer.get(bytes);
    return bytes;
  }

  private static ReplicationRequest roundTrip(ReplicationRequest request) {
    return ReplicationCodec.decodeRequest(bytes(ReplicationCodec.encode(request)));
  }

  private static void assertMalformed(Runnable decode) {
    assertThatThrownBy(decode::run)
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.PARAMETER_INVALID))
        .hasMessageContaining("malformed replication message")
        .hasMessageNotContaining("secret");
  }

  @Test
  void requestsSurviveARoundTrip() {
    assertThat(
            List.<ReplicationRequest>of(
                new FindStatus(),
                new Describe(),
                new Heartbeat(/* epoch= */ 3, new HybridTs(Long.MAX_VALUE), /* advanceIds= */ true),
                new BeginCopy(TOPOLOGY, /* copyId= */ 5, /* discard= */ true),
                new Resync(TOPOLOGY, "west", /* apply= */ true, /* force= */ false),
                new ChangeTopology(ReplicateConfig.NONE, TOPOLOGY),
                new FindUnreplicated("west", List.of(CHECKPOINT))))
        .allSatisfy(request -> assertThat(roundTrip(request)).isEqualTo(request));
  }

  @Test
  void objectDataFollowsTheJsonUnencoded() {
    byte[] data = new byte[100_000];
    new Random(1).nextBytes(data);
    PutObject put = new PutObject(/* epoch= */ 3, "segments/1", data.length, /* part= */ 0, data);

    assertThat(bytes(ReplicationCodec.encode(put)))
        .endsWith(data)
        .hasSizeLessThan(data.length + 200);
    assertThat(roundTrip(put)).usingRecursiveComparison().ignoringFields("data").isEqualTo(put);
    assertThat(((PutObject) roundTrip(put)).data()).isEqualTo(data);
  }

  @Test
  void responsesSurviveARoundTrip() {
    Contents contents =
        new Contents(
            /* databases= */ 1, /* collections= */ 2, List.of("default.a"), /* retained= */ 3);
    ChannelLog log =
        new ChannelLog(
            PCHANNEL,
            new LogState(MessageId.NONE, /* bytes= */ 6, CHECKPOINT, /* salvage= */ null));
    LinkStatus link =
        new LinkStatus(
            "west",
            LinkState.STALLED,
            "reason",
            /* copiedBytes= */ 1,
            /* totalBytes= */ 2,
            List.of(new ChannelLag(PCHANNEL, /* lagMs= */ 3, /* lagBytes= */ 4)));

    assertThat(
            List.<ReplicationResponse>of(
                Accepted.INSTANCE,
                new ClusterState(
                    "west",
                    ReplicationState.NONE,
                    List.of(log),
                    contents,
                    /* requiresLogin= */ true,
                    ClusterVersion.LATEST),
                new ReplicationStatus(
                    "east", ReplicationState.NONE, /* silenceMs= */ 7, List.of(link)),
                new Checksums(
                    Map.of("user ann", "ab"),
                    Map.of("default.a", new RowChecksum(/* rows= */ 1, Long.MIN_VALUE))),
                new ResyncPlan(contents, "it was promoted", /* unreplicated= */ null)))
        .allSatisfy(response ->
            assertThat(ReplicationCodec.decodeResponse(ReplicationCodec.encode(response)))
                .isEqualTo(response));
  }

  @Test
  void batchKeepsItsTransactionsAndHeaders() {
    assertThat(ReplicationCodec.decodeEntries(bytes(ReplicationCodec.encode(BATCH))))
        .isEqualTo(BATCH);
  }

  @Test
  void everyTruncatedMessageIsRejectedWithoutQuotingTokens() {
    byte[] batch = bytes(ReplicationCodec.encode(BATCH));
    byte[] request =
        bytes(
            ReplicationCodec.encode(
                new BeginCopy(TOPOLOGY, /* copyId= */ 5, /* discard= */ false)));

    IntStream.range(0, batch.length)
        .forEach(length ->
            assertMalformed(() -> ReplicationCodec.decodeEntries(Arrays.copyOf(batch, length))));
    IntStream.range(0, request.length)
        .forEach(length ->
            assertMalformed(() -> ReplicationCodec.decodeRequest(Arrays.copyOf(request, length))));
  }

  @Test
  void batchWithTooFewOrTooManyEntriesIsRejected() {
    LogEntry empty = new LogEntry(MessageId.NONE, MessageId.NONE, List.of());
    List<LogEntry> tooMany =
        Collections.nCopies(ReplicateEntries.MAX_ENTRIES + 1, BATCH.entries().getFirst());

    for (List<LogEntry> entries : List.of(List.<LogEntry>of(), List.of(empty), tooMany)) {
      byte[] encoded = bytes(ReplicationCodec.encode(new ReplicateEntries(PCHANNEL, entries)));
      assertMalformed(() -> ReplicationCodec.decodeEntries(encoded));
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "null",
        "{}",
        "{\"kind\":\"Dumped\"}",
        "{\"kind\":\"java.lang.String\"}",
        "{\"token\":\"root:secret\","
      })
  void responseOfNoKnownKindIsRejected(String json) {
    assertMalformed(() -> ReplicationCodec.decodeResponse(json.getBytes(UTF_8)));
  }
}
