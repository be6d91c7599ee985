package io.elanus.server.rpc;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.time.HybridTs;
import io.elanus.common.upgrade.OldMessages;
import io.elanus.common.upgrade.OldRecords;
import io.elanus.common.upgrade.OldSnapshots;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteReceipt;
import io.elanus.wire.meta.ClusterVersion;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.RecordComponent;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/// Converts the golden records of all builds up to cluster version 4. Each must decode with all its
/// values, and with all components that today's code requires.
class OldRecordsTest {
  private static final JsonMapper JSON = JsonMapper.builder().build();
  private static final Path GOLDEN = Path.of("src/test/golden");

  /// Records that end with their process or their command, or that a conversion replaces.
  private static final Set<String> NOT_CONVERTED =
      Set.of("session", "session/health", "snapshot/part", "store/identity", "catalog/replication");

  private final Set<String> problems = new TreeSet<>();

  @Test
  void storedRecordsKeepTheirValuesAndGainTheMissingOnes() throws Exception {
    Map<String, String> classes = new HashMap<>();
    GoldenRecordsTest.STORED
        .lines()
        .forEach(line -> classes.put(line.split(" ", 2)[0], "io.elanus." + line.split(" ", 2)[1]));
    for (String[] line : oldLines("stored-records.tsv.gz")) {
      if (!NOT_CONVERTED.contains(line[0])) {
        ObjectNode old = (ObjectNode) JSON.readTree(line[1]);
        if (line[0].equals("backup/manifest")) {
          // Random bytes instead of messages.
          old.remove(List.of("definitions", "access", "version"));
        }
        byte[] converted = convert(line[0], JSON.writeValueAsBytes(old));
        check(line[0], old, WireJson.read(converted, Class.forName(classes.get(line[0]))));
      }
    }
    assertThat(problems).isEmpty();
  }

  private static byte[] convert(String name, byte[] json) throws IOException {
    return switch (name) {
      case "backup/manifest" -> OldRecords.backupManifest(json);
      case "snapshot.json" -> OldSnapshots.manifest(json);
      case "streaming/flush" -> OldRecords.convert("streaming/p/flush/v", json);
      case "streaming/state" ->
          new GZIPInputStream(
                  new ByteArrayInputStream(OldRecords.convert("streaming/p/state", json)))
              .readAllBytes();
      default -> OldRecords.convert(name + "/1", json);
    };
  }

  @Test
  void messagesKeepTheirValuesAndGainTheMissingOnes() throws Exception {
    for (String[] line : oldLines("wal-messages.tsv.gz")) {
      JsonNode sample = JSON.readTree(line[1]);
      byte[] bytes = bytesOf(sample);
      WalMessage message = OldMessages.decode(bytes, 0, bytes.length);
      check(line[0], sample.get("body"), message.body());
      check(line[0], sample.get("header"), message.header());
    }
    // The builds without that component replicated nothing, so no log has such a header.
    assertThat(problems).containsExactly("io.elanus.wire.message.ReplicateHeader lacks previous");
  }

  /// Every record of the log passes through the conversion, whichever build has written it.
  @Test
  void currentMessagesAreNotChanged() throws IOException {
    for (int version = ClusterVersion.MINIMUM; version <= ClusterVersion.LATEST; version++) {
      Path file = GOLDEN.resolve("version-" + version + "/wal-messages.tsv");
      for (String line : Files.readAllLines(file)) {
        byte[] bytes = bytesOf(JSON.readTree(line.split("\t", 2)[1]));
        assertThat(OldMessages.convert(bytes)).as(line).isEqualTo(bytes);
      }
    }
  }

  @Test
  void propertiesThatAreNamedLikeOldMembersAreNotChanged() {
    byte[] json =
        """
        {"properties": {"place": "x", "defaultValue": "whole", "kind": "whole", "stats": "y"}}\
        """
            .getBytes(UTF_8);

    assertThat(OldSnapshots.manifest(json)).isEqualTo(json);
  }

  @Test
  void receiptsKeepTheirOwnerIfTheyHaveOne() {
    WriteReceipt.Key key = new WriteReceipt.Key(1, 2);
    WriteReceipt receipt = new WriteReceipt(key, 3, 4, 5, new byte[] {6}, new HybridTs(7));
    ByteWriter old = new ByteWriter(64);
    receipt.writeTo(old);
    new WriteReceipt(key, 0, 42, 0, "alice".getBytes(UTF_8), HybridTs.ZERO).writeTo(old);
    receipt.writeTo(old);

    ByteReader in = new ByteReader(OldRecords.convert("streaming/p/receipts/7", old.toArray()));

    for (Map.Entry<String, Long> owner : List.of(Map.entry("", 0L), Map.entry("alice", 42L))) {
      assertThat(Map.entry(in.string(), in.i64())).isEqualTo(owner);
      assertThat(WriteReceipt.readFrom(in)).usingRecursiveComparison().isEqualTo(receipt);
    }
    assertThat(in.remaining()).isZero();
  }

  private static byte[] bytesOf(JsonNode sample) {
    return Base64.getDecoder().decode(sample.get("bytes").stringValue());
  }

  private static List<String[]> oldLines(String name) throws IOException {
    try (InputStream in =
        new GZIPInputStream(Files.newInputStream(GOLDEN.resolve("before-version-5/" + name)))) {
      List<String[]> lines =
          new String(in.readAllBytes(), UTF_8).lines().map(line -> line.split("\t", 2)).toList();
      assertThat(lines).isNotEmpty();
      return lines;
    }
  }

  /// Compares the values without the names of their members, some of which have changed.
  private void check(String name, JsonNode old, Object decoded) throws Exception {
    List<String> lost = new ArrayList<>(valuesOf(old).toList());
    valuesOf(JSON.readTree(WireJson.write(decoded))).forEach(lost::remove);
    lost.stream()
        .filter(value -> !value.equals("\"whole\""))
        .forEach(value -> problems.add(name + " loses " + value));
    findMissing(decoded);
  }

  private static Stream<String> valuesOf(JsonNode node) {
    return node.isContainer()
        ? node.valueStream().flatMap(OldRecordsTest::valuesOf)
        : Stream.of(node).filter(value -> !value.isNull()).map(JsonNode::toString);
  }

  private void findMissing(Object value) throws Exception {
    if (value instanceof Collection<?> elements) {
      for (Object element : elements) {
        findMissing(element);
      }
    } else if (value instanceof Record) {
      for (RecordComponent component : value.getClass().getRecordComponents()) {
        component.getAccessor().setAccessible(true);
        Object member = component.getAccessor().invoke(value);
        if (member != null) {
          findMissing(member);
        } else if (!component.getAnnotatedType().isAnnotationPresent(Nullable.class)) {
          problems.add(value.getClass().getName() + " lacks " + component.getName());
        }
      }
    }
  }
}
