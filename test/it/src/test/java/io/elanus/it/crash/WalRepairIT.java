package io.elanus.it.crash;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import io.elanus.base.fs.LocalDirectory;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.loop.Threads;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.embedded.RocksMetaStore;
import io.elanus.it.support.RestClient;
import io.elanus.server.embedded.Elanus;
import io.elanus.server.repair.Inspection;
import io.elanus.server.repair.Repair;
import io.elanus.server.storage.DataDirectory;
import io.elanus.testkit.Scale;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.WalMessage;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Damages the WAL of a server with unflushed writes, and compares what a repair keeps with the
/// result of all writes but the damaged ones.
@Timeout(value = 20, unit = TimeUnit.MINUTES)
@Tag("full")
class WalRepairIT {
  private static final Map<String, String> SETTINGS =
      Map.of(
          "dataCoord.compaction.enableAutoCompaction", "false",
          "rootCoord.dmlChannelNum", "1",
          "wal.segmentSize", "1");
  private static final String MAIN = "{\"collectionName\": \"main\"}";
  private static final String PARTITION =
      "{\"collectionName\": \"main\", \"partitionName\": \"p\"}";
  private static final int FRAME_BYTES = 24;

  /// Makes the log span several files.
  private static final String PADDING = "x".repeat(40_000);

  /// The effect of each write to the template on the versions of the keys.
  private static final List<Consumer<Map<Integer, Integer>>> history = new ArrayList<>();

  @TempDir static Path root;
  private final Path data = root.resolve("data");

  /// A record of the log.
  ///
  /// @param write the index in the history of the write that it is a part of, or -1
  private record Frame(Path file, int offset, int length, WalMessage message, int write) {
    Message body() {
      return message.body();
    }
  }

  @BeforeAll
  static void writeTemplate() throws IOException {
    try (Elanus db = Elanus.start(root.resolve("template"), SETTINGS);
        RestClient rest = new RestClient(db.uri())) {
      create(rest, "main");
      for (int version = 1; version <= 8; version++) {
        if (version == 3) {
          rest.postOk("partitions/create", PARTITION);
          write(rest, "insert", "p", /* first= */ 100, version);
          history.add(_ -> {});
        } else if (version == 5) {
          rest.postOk(
              "entities/delete", "{\"collectionName\": \"main\", \"filter\": \"id in [1, 7]\"}");
          history.add(rows -> rows.keySet().removeAll(List.of(1, 7)));
        } else {
          String operation = version % 2 == 0 ? "upsert" : "insert";
          Map<Integer, Integer> written =
              write(rest, operation, "_default", firstKey(version), version);
          history.add(rows -> rows.putAll(written));
        }
        if (version == 6) {
          rest.postOk("collections/release", MAIN);
          rest.postOk("partitions/drop", PARTITION);
          rest.postOk("collections/load", MAIN);
        }
      }
    }
  }

  /// Each upsert replaces half of the rows of an earlier write.
  private static int firstKey(int version) {
    return 10 * (version - 1) - (version % 2 == 0 ? 5 : 0);
  }

  /// Returns the version of each key if the writes of the `lost` records had never been made.
  private static Map<Integer, Integer> rowsWithout(Frame... lost) {
    Map<Integer, Integer> rows = new TreeMap<>();
    IntStream.range(0, history.size())
        .filter(write -> Stream.of(lost).noneMatch(frame -> frame.write() == write))
        .forEach(write -> history.get(write).accept(rows));
    return rows;
  }

  @Test
  void startRefusesDamageAndRepairReportsTheGapBetweenTheWritesThatItKeeps() throws Exception {
    copyTemplate(/* wasKilled= */ true);
    List<Frame> frames = frames();
    Frame upsert = frames.stream().filter(each -> each.write() == 1).toList().getLast();
    Frame next = frames.get(frames.indexOf(upsert) + 1);
    Frame previous = first(Message.Insert.class);
    flip(upsert, /* offset= */ 0);
    assertThatThrownBy(() -> Elanus.start(data, SETTINGS).close())
        .hasMessageContaining("elanus repair --data");

    Matcher gap =
        Pattern.compile("between (\\S+) and (\\S+), where the log has a gap").matcher(repair());

    assertThat(gap.find()).isTrue();
    assertThat(Instant.parse(gap.group(1))).isBetween(timeOf(previous), timeOf(upsert));
    assertThat(Instant.parse(gap.group(2))).isEqualTo(timeOf(next));
    assertServes(rowsWithout(upsert));
  }

  private static Instant timeOf(Frame frame) {
    return Instant.ofEpochMilli(frame.message().timeTick().physicalMs());
  }

  @Test
  void keepsEverythingBeforeTheLastWrite() throws Exception {
    copyTemplate(/* wasKilled= */ false);
    Frame insert = last(Message.Insert.class);
    flip(insert, FRAME_BYTES + 100);

    assertThat(repair())
        .contains("default.main", "at least 10 rows", "Kept: 50 unflushed rows", "rows may return");

    assertServes(rowsWithout(insert));
  }

  @Test
  void reportsADamagedLastRecordWithoutTheMark() throws Exception {
    killAfter(Message.CommitTxn.class);
    Frame commit = frames().getLast();
    flip(commit, FRAME_BYTES);
    Files.delete(mark());

    assertThat(repair())
        .contains("LOST: unflushed writes to collection default.main", "cannot tell")
        .doesNotContain("without losing");

    assertServes(rowsWithout(commit));
  }

  @Test
  void reportsADamagedLastRecordIfOneSlotOfTheMarkIsDamaged() throws Exception {
    killAfter(Message.CommitTxn.class);
    List<Frame> frames = frames();
    flip(frames.getLast(), FRAME_BYTES);
    // The remaining slot is outdated.
    ByteBuffer slot = ByteBuffer.wrap(Files.readAllBytes(mark())).order(ByteOrder.LITTLE_ENDIAN);
    CRC32C crc = new CRC32C();
    crc.update(slot.putLong(16, frames.size() - 2).array(), 0, 44);
    Files.write(mark(), slot.putInt(44, (int) crc.getValue()).array());
    flip(mark(), /* offset= */ 4096);

    assertThat(repair()).contains("LOST: unflushed writes", "cannot tell");
  }

  @Test
  void cannotTellWhetherALogWithoutTheMarkIsComplete() throws Exception {
    killAfter(Message.Insert.class);
    Files.delete(mark());

    assertThat(repair()).contains("cannot tell").doesNotContain("without losing");
  }

  @Test
  void keepsALastFileWithADamagedHeaderWithoutTheMark() throws Exception {
    killAfter(Message.CommitTxn.class);
    int records = frames().size();
    flip(logFiles().getLast(), /* offset= */ 17);
    Files.delete(mark());

    assertThat(repair()).doesNotContain("LOST");

    assertThat(frames()).hasSize(records);
  }

  /// Copies the template, with a log that ends with its last record of the given type.
  private void killAfter(Class<? extends Message> type) throws IOException {
    copyTemplate(/* wasKilled= */ true);
    Frame last = last(type);
    try (RandomAccessFile file = new RandomAccessFile(last.file().toFile(), "rw")) {
      file.setLength(last.offset() + last.length());
    }
    for (Path file : logFiles()) {
      if (file.compareTo(last.file()) > 0) {
        Files.delete(file);
      }
    }
  }

  private Path mark() throws IOException {
    return logFiles().getFirst().resolveSibling("durable.mark");
  }

  /// The catalog has dropped the partition `p`, so its rows must not return with a lost drop.
  @Test
  void losesOnlyTheWriteOfAnyDamagedRecord() throws Exception {
    copyTemplate(/* wasKilled= */ false);
    List<Frame> frames = frames();
    int creation = frames.indexOf(first(Message.CreateCollection.class));
    int stride = Scale.of(5, 1);
    for (int i = creation; i < frames.size(); i += stride) {
      for (boolean wasKilled : stride == 1 ? List.of(false, true) : List.of(i % 2 == 0)) {
        copyTemplate(wasKilled);
        Frame frame = frames.get(i);
        // The length, the checksum, the sequence or the payload.
        flip(frame, List.of(1, 5, 8, frame.length() - 1).get(i % 4));
        String announced = repair();
        System.out.printf("record %d, %s, killed: %b%n", i, frame.body().type(), wasKilled);
        boolean isLost = announced.contains("LOST");
        assertThat(isLost || frame.write() < 0).as(announced).isTrue();
        // A flush point, if one was saved in time, makes the creation unnecessary.
        boolean isCreation =
            frame.body() instanceof Message.CreateCollection
                && !frame.message().vchannel().isControlChannel();
        assertServes(isLost && isCreation ? Map.of() : rowsWithout(frame));
      }
    }
  }

  @Test
  void keepsTheWritesAroundATruncatedOrMissingFile() throws Exception {
    copyTemplate(/* wasKilled= */ true);
    Frame commit = last(Message.CommitTxn.class);
    try (RandomAccessFile file = new RandomAccessFile(commit.file().toFile(), "rw")) {
      file.setLength(commit.offset());
    }
    repair();
    assertServes(rowsWithout(commit));

    copyTemplate(/* wasKilled= */ false);
    Path second = logFiles().get(1);
    Frame insert = last(Message.Insert.class);
    Frame[] lost =
        Stream.concat(
                frames().stream().filter(each -> each.file().equals(second)), Stream.of(insert))
            .toArray(Frame[]::new);
    flip(insert, FRAME_BYTES + 100);
    Files.delete(second);
    assertThat(repair()).contains("2 gaps");
    assertThat(rowsWithout(lost)).containsEntry(0, 1).containsEntry(60, 7);
    assertServes(rowsWithout(lost));
  }

  @Test
  void keepsEverythingIfNoWriteCanBeLost() throws Exception {
    copyTemplate(/* wasKilled= */ true);
    flip(frames().getFirst(), /* offset= */ 5);
    for (Path file : logFiles()) {
      flip(file, /* offset= */ 17); // In the header.
    }

    assertThat(repair()).contains("without losing a write").doesNotContain("LOST");

    assertServes(rowsWithout());
  }

  @Test
  void repeatedRepairKeepsWhatAnInterruptedOneWouldHave() throws Exception {
    copyTemplate(/* wasKilled= */ true);
    Frame delete = frames().stream().filter(each -> each.write() == 4).findFirst().orElseThrow();
    for (Frame frame : List.of(delete, first(Message.DropPartition.class))) {
      flip(frame, FRAME_BYTES);
    }
    // Fails the repair after it has changed the checkpoints.
    Path obstacle = Files.createDirectories(data.resolve("wal/.quarantine/ready/obstacle"));
    assertThatThrownBy(this::repair).isInstanceOf(IOException.class);
    Files.delete(obstacle);

    assertThat(repair())
        .contains("2 gaps", "an unknown number", "Kept: 60 unflushed rows", "rows may return");

    assertThat(rowsWithout(delete)).containsKeys(1, 7);
    assertServes(rowsWithout(delete));
  }

  /// A schema change flushes the rows of upserts, but not their deletes.
  @Test
  void keepsTheDeletesOfFlushedUpsertsAndALostSchemaChange() throws Exception {
    copyTemplate(/* wasKilled= */ false);
    try (Elanus db = Elanus.start(data, SETTINGS);
        RestClient rest = new RestClient(db.uri())) {
      rest.postOk(
          "collections/fields/add",
          """
          {"collectionName": "main", "schema": {"fieldName": "added", "dataType": "Int64", "nullable": true}}
          """);
      create(rest, "other");
      // The flusher takes the messages of the channel in order.
      rest.postOk("collections/flush", "{\"collectionName\": \"other\"}");
      write(rest, "insert", "_default", /* first= */ 500, /* version= */ 9);
    }
    Frame alter = last(Message.AlterCollection.class);
    flip(first(Message.CreatePartition.class), FRAME_BYTES);
    flip(alter, FRAME_BYTES);

    assertThat(repair())
        .contains("default.main", "at least 10 rows")
        .doesNotContain("default.other");

    assertServes(rowsWithout());
    try (Elanus db = Elanus.start(data, SETTINGS);
        RestClient rest = new RestClient(db.uri())) {
      assertThat(query(rest, "added == 7")).hasSize(10);
    }
  }

  /// Copies the template.
  ///
  /// @param wasKilled whether to remove the channel's state, which a killed server may not have
  ///   saved
  private void copyTemplate(boolean wasKilled) throws IOException {
    LocalDirectory.deleteTree(data);
    Path template = root.resolve("template");
    try (Stream<Path> files = Files.walk(template)) {
      for (Path file :
          files.filter(each -> !each.startsWith(template.resolve("meta/native"))).toList()) {
        Files.copy(file, data.resolve(template.relativize(file)));
      }
    }
    if (wasKilled) {
      Path pchannel = Objects.requireNonNull(logFiles().getFirst().getParent()).getFileName();
      try (Threads threads = new SystemThreads("test", (_, _) -> {});
          MetaStore meta = RocksMetaStore.open(data.resolve("meta"), threads)) {
        meta.txn(Txn.builder().delete("streaming/" + pchannel + "/state").build()).join();
      }
    }
  }

  private List<Path> logFiles() throws IOException {
    try (Stream<Path> files = Files.walk(data.resolve("wal"), /* maxDepth= */ 2)) {
      return files.filter(file -> file.toString().endsWith(".wal")).sorted().toList();
    }
  }

  private List<Frame> frames() throws IOException {
    List<Frame> frames = new ArrayList<>();
    int writes = 0;
    for (Path file : logFiles()) {
      ByteBuffer in = ByteBuffer.wrap(Files.readAllBytes(file)).order(ByteOrder.LITTLE_ENDIAN);
      for (int offset = in.getInt(12); offset < in.limit(); ) {
        int length = FRAME_BYTES + in.getInt(offset);
        WalMessage message = MessageCodec.decode(in.array(), offset + FRAME_BYTES, offset + length);
        Message body = message.body();
        boolean isWrite = body instanceof Message.Insert || body instanceof Message.Delete;
        boolean isInTxn = message.header().txnId() != 0;
        frames.add(new Frame(file, offset, length, message, isWrite || isInTxn ? writes : -1));
        if (body instanceof Message.CommitTxn || (isWrite && !isInTxn)) {
          writes++;
        }
        offset += length;
      }
    }
    return frames;
  }

  private Frame first(Class<? extends Message> type) throws IOException {
    return frames().stream().filter(each -> type.isInstance(each.body())).toList().getFirst();
  }

  private Frame last(Class<? extends Message> type) throws IOException {
    return frames().stream().filter(each -> type.isInstance(each.body())).toList().getLast();
  }

  private static void flip(Frame frame, int offset) throws IOException {
    flip(frame.file(), frame.offset() + offset);
  }

  private static void flip(Path file, int offset) throws IOException {
    byte[] bytes = Files.readAllBytes(file);
    bytes[offset] ^= 0x10;
    Files.write(file, bytes);
  }

  /// Repairs the directory and returns the announced consequences.
  private String repair() throws Exception {
    List<String> consequences = new ArrayList<>();
    try (DataDirectory directory = DataDirectory.open(data)) {
      Inspection found = Inspection.run(directory, (_, _) -> {});
      assertThat(found.needsRepair()).isTrue();
      Repair.run(found, consequences::addAll);
      assertThat(Inspection.run(directory, (_, _) -> {}).problems()).isEmpty();
    }
    return String.join("\n", consequences);
  }

  /// Also writes, flushes and restarts, which needs consistent checkpoints.
  private void assertServes(Map<Integer, Integer> kept) throws IOException {
    Map<Integer, Integer> expected = new TreeMap<>(kept);
    for (int start = 0; start < 2; start++) {
      try (Elanus db = Elanus.start(data, SETTINGS);
          RestClient rest = new RestClient(db.uri())) {
        rest.awaitLoaded("main");
        assertThat(query(rest, "id >= 0")).isEqualTo(expected);
        if (start == 0) {
          expected.putAll(write(rest, "insert", "_default", /* first= */ 900, /* version= */ 10));
          rest.postOk("collections/flush", MAIN);
        }
        // The count includes all versions of a key, unlike a query.
        assertThat(rest.postOk("entities/query", queryOf("id >= 0", "\"count(*)\"")).toString())
            .isEqualTo("[{\"count(*)\":" + expected.size() + "}]");
      }
    }
  }

  private static Map<Integer, Integer> query(RestClient rest, String filter) {
    Map<Integer, Integer> rows = new TreeMap<>();
    for (JsonElement each :
        rest.postOk("entities/query", queryOf(filter, "\"version\"")).getAsJsonArray()) {
      JsonObject row = each.getAsJsonObject();
      rows.put(row.get("id").getAsInt(), row.get("version").getAsInt());
    }
    return rows;
  }

  private static String queryOf(String filter, String field) {
    return """
    {"collectionName": "main", "filter": "%s", "outputFields": [%s], "limit": 0, "consistencyLevel": "Strong"}
    """
        .formatted(filter, field);
  }

  private static void create(RestClient rest, String name) {
    rest.postOk(
        "collections/create",
        """
        {"collectionName": "%s", "schema": {"enableDynamicField": true, "fields": [
          {"fieldName": "id", "dataType": "Int64", "isPrimary": true},
          {"fieldName": "v", "dataType": "FloatVector", "elementTypeParams": {"dim": 2}},
          {"fieldName": "version", "dataType": "Int64"}]},
         "indexParams": [{"fieldName": "v", "metricType": "L2", "indexType": "FLAT"}]}
        """
            .formatted(name));
    rest.awaitLoaded(name);
  }

  /// Writes ten rows and returns their versions.
  private static Map<Integer, Integer> write(
      RestClient rest, String operation, String partition, int first, int version) {
    List<Integer> keys = IntStream.range(first, first + 10).boxed().toList();
    String added = version == 10 ? ", \"added\": 7" : "";
    rest.postOk(
        "entities/" + operation,
        "{\"collectionName\": \"main\", \"partitionName\": \"%s\", \"data\": [%s]}"
            .formatted(
                partition,
                keys.stream()
                    .map(key ->
                        "{\"id\": %d, \"v\": [1, 0], \"version\": %d, \"padding\": \"%s\"%s}"
                            .formatted(key, version, PADDING, added))
                    .collect(Collectors.joining(","))));
    return keys.stream().collect(Collectors.toMap(key -> key, _ -> version));
  }
}
