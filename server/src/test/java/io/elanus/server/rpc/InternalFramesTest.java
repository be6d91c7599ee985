package io.elanus.server.rpc;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.management.ThreadMXBean;
import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.id.FieldId;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.DataType;
import io.elanus.base.time.SystemClock;
import io.elanus.base.trace.RecordedSpan;
import io.elanus.base.trace.Span;
import io.elanus.base.trace.Tracer;
import io.elanus.base.work.WorkCounts;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.QueryNodeService.ApplyDeletes;
import io.elanus.wire.service.QueryNodeService.FetchedRows;
import io.elanus.wire.service.QueryNodeService.SegmentHits;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.service.StreamingService.AppendRequest;
import java.lang.foreign.MemorySegment;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the layout of frames, their memory accounting, and the rejection of corrupt ones.
class InternalFramesTest {
  private static final FieldId FIELD = new FieldId(100);

  record Pair(int[] first, float[] second) {}

  record Second(float[] second) {}

  record Keys(PrimaryKeys keys) {}

  private static byte[] encode(Object value, Class<?> type) {
    ByteBuffer frame = InternalFrames.writeResponse(value, type);
    return Arrays.copyOfRange(frame.array(), frame.arrayOffset(), frame.limit());
  }

  private static InternalBody body(byte[] frame) {
    return InternalFrames.readResponse(ByteBuffer.wrap(frame));
  }

  private static void assertCorrupt(ThrowingCallable decoding) {
    assertThatThrownBy(decoding)
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.DATA_INTEGRITY));
  }

  private static long allocatedBytes() {
    return ((ThreadMXBean) ManagementFactory.getThreadMXBean()).getCurrentThreadAllocatedBytes();
  }

  @Test
  void failureCarriesTheKeyOfItsObject() {
    DbException error =
        DbException.corruptObject("deltas/1", "bad").inContext("load").asRetriable();

    assertThatThrownBy(() -> InternalFrames.readResponse(InternalFrames.writeFailure(error)))
        .hasMessage(error.getMessage())
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.objectKey()).isEqualTo("deltas/1"));
  }

  @Test
  void attachesArraysAfterTheJson() {
    byte[] frame = encode(new Pair(new int[] {1, 2}, new float[] {1.5f}), Pair.class);

    assertThat(HexFormat.of().formatHex(frame))
        .isEqualTo(
            "000c16" // Success, 12 bytes of heap, 22 bytes of JSON.
                + HexFormat.of().formatHex("{\"first\":0,\"second\":1}".getBytes(UTF_8))
                + "08000000"
                + "000000"
                + "0100000002000000"
                + "04000000"
                + "00000000"
                + "0000c03f");
  }

  @Test
  void skipsTheAttachmentsOfUnknownMembers() {
    byte[] frame = encode(new Pair(new int[] {1, 2}, new float[] {1.5f}), Pair.class);

    assertThat(body(frame).decode(Second.class).second()).containsExactly(1.5f);
  }

  @Test
  void copiesVectorsOnceAndDecodesThemInPlace() {
    int bytes = 1000 * 768 * Float.BYTES;
    MemorySegment data = MemorySegment.ofArray(new byte[bytes]);
    Column vectors = Column.fixed(DataType.FLOAT_VECTOR, 768, 1000, data, null);
    FetchedRows rows =
        new FetchedRows(new ColumnBatch(1000, Map.of(FIELD, vectors)), WorkCounts.NONE);
    body(encode(rows, FetchedRows.class)).decode(FetchedRows.class); // Initializes the mapper.

    long before = allocatedBytes();
    ByteBuffer frame = InternalFrames.writeResponse(rows, FetchedRows.class);
    InternalBody body = InternalFrames.readResponse(frame);
    FetchedRows decoded = body.decode(FetchedRows.class);

    assertThat(allocatedBytes() - before).isLessThan(bytes * 3L / 2);
    assertThat(decoded.fields().sizeBytes()).isEqualTo(bytes);
    assertThat(frame.limit()).isBetween(bytes, bytes + 200);
    assertThat(body.heapBytes()).isLessThan(1000);
    assertThat(body.retainedBytes()).isEqualTo(frame.limit() + body.heapBytes());
  }

  @Test
  void announcesTheHeapOfKeysBeforeDecodingThem() {
    String[] values = new String[1000];
    Arrays.fill(values, "");
    PrimaryKeys keys = PrimaryKeys.of(values);
    InternalBody body = body(encode(new Keys(keys), Keys.class));

    assertThat(body.heapBytes()).isBetween(keys.heapBytes(), keys.heapBytes() + 100);
    assertThat(body.decode(Keys.class).keys()).isEqualTo(keys);
    assertThat(body.retainedBytes()).as("the frame is garbage").isEqualTo(body.heapBytes());
  }

  /// Returns a response with one attachment of four zero bytes.
  private static byte[] frame(long heapBytes, String json) {
    return new ByteWriter(64).u8(0).varint(heapBytes).string(json).i32(4).align(8).i32(0).toArray();
  }

  @Test
  void rejectsFramesThatMisstateTheirContents() {
    assertThat(body(frame(4, "{\"first\":0}")).decode(Pair.class).first()).containsExactly(0);

    assertCorrupt(() -> body(frame(8, "{\"first\":0,\"second\":0}")).decode(Pair.class));
    assertCorrupt(() -> body(frame(8, "{\"first\":1}")).decode(Pair.class));
    assertCorrupt(() -> body(frame(3, "{\"first\":0}")).decode(Pair.class));
    assertCorrupt(() -> body(frame(0, "null")).decode(Pair.class));
    assertCorrupt(() -> body(frame(1L << 30, "{}")));
  }

  @Test
  void rejectsOffsetsOutsideTheColumn() {
    ColumnBuilder strings = new ColumnBuilder(DataType.VARCHAR, 0, 1);
    strings.addString("text");
    byte[] frame =
        encode(
            new FetchedRows(new ColumnBatch(1, Map.of(FIELD, strings.build())), WorkCounts.NONE),
            FetchedRows.class);
    int lastOffset = new String(frame, ISO_8859_1).indexOf("text") + 8;
    assertThat(new ByteReader(frame, lastOffset, frame.length).i32()).isEqualTo(4);

    frame[lastOffset + 3] = 0x7F;

    assertCorrupt(() -> body(frame).decode(FetchedRows.class));
  }

  @ParameterizedTest
  @ValueSource(
      classes = {
        AppendRequest.class,
        ApplyDeletes.class,
        ReadRequest.class,
        ReadResponse.class,
        SegmentHits.class
      })
  void damagedFramesFailCleanlyWithBoundedAllocation(Class<?> type) {
    Rng rng = new Rng(1);
    for (Object sample : new RandomRecords(1).generateEachSubtype(type)) {
      byte[] intact = encode(sample, type);
      body(intact).decode(type);
      for (int i = 0; i < 200; i++) {
        byte[] cut = Arrays.copyOf(intact, rng.nextInt(intact.length));
        assertCorrupt(() -> body(cut).decode(type));

        byte[] damaged = intact.clone();
        int at = 1 + rng.nextInt(intact.length - 1);
        // As a varint and as an i32, these bytes are a length of about two billion.
        byte[] huge =
            List.of(new byte[] {-1, -1, -1, -1, 7}, new byte[] {-1, -1, -1, 0x7F}).get(i % 2);
        System.arraycopy(huge, 0, damaged, at, Math.min(huge.length, intact.length - at));
        long before = allocatedBytes();
        try {
          body(damaged).decode(type);
        } catch (DbException e) {
          assertThat(e.code()).isEqualTo(ErrorCode.DATA_INTEGRITY);
        }
        assertThat(allocatedBytes() - before).as("damage at %d", at).isLessThan(16 << 20);
      }
    }
  }

  @ParameterizedTest
  @EnumSource
  void failureKeepsItsReason(ErrorReason reason) {
    DbException error = DbException.corruptObject("deltas/1", "bad").withReason(reason);
    ByteBuffer frame = InternalFrames.writeFailure(error.inContext("a copy").asRetriable());

    assertThatThrownBy(() -> InternalFrames.readResponse(frame))
        .extracting("code", "reason", "objectKey", "retriable")
        .containsExactly(ErrorCode.DATA_INTEGRITY, reason, "deltas/1", true);
  }

  @Test
  void checksumsRequests() {
    ByteBuffer frame =
        InternalFrames.writeRequest(
            CallContext.background("id"),
            new Second(new float[] {1}),
            Second.class,
            SystemClock.INSTANCE);
    frame.put(frame.limit() - 1, (byte) 0);

    assertCorrupt(() -> InternalFrames.readRequest(frame, SystemClock.INSTANCE, Tracer.NONE));
  }

  @Test
  void explainedResponseHasStepsOnlyForCallersThatCanReadThem() {
    RecordedSpan remote = RecordedSpan.begin("remote", SystemClock.INSTANCE, Span.NONE);
    remote
        .child("segment")
        .with("rows", 3)
        .with("effort.used", "ef=9")
        .failed(DbException.invalid("no"))
        .end();
    remote.filterProfile().add("a > 1", "scan", 3, 24);
    remote.end();

    RecordedSpan caller = RecordedSpan.begin("caller", SystemClock.INSTANCE, Span.NONE);
    ByteBuffer frame = InternalFrames.writeResponse("body", String.class, remote);

    assertThat(InternalFrames.readResponse(frame, caller).decode(String.class)).isEqualTo("body");
    assertThat(caller.filterProfile().entries()).isEqualTo(remote.filterProfile().entries());
    assertThat(caller.snapshot().steps())
        .usingRecursiveComparison()
        .ignoringFieldsMatchingRegexes(".*startUs")
        .isEqualTo(List.of(remote.snapshot()));
  }
}
