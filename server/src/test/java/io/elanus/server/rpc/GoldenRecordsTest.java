package io.elanus.server.rpc;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.bytes.Sha256;
import io.elanus.server.rpc.GoldenFile.Format;
import io.elanus.server.rpc.GoldenFile.Line;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.ClusterVersion;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/// Checks that the records of each supported cluster version decode without loss, that none changes
/// without a new version, and that released versions are frozen. Java names are part of the formats
/// and unknown JSON members are ignored, so a rename would otherwise lose data silently. See
/// docs/internals/format/README.md for how to change a format.
class GoldenRecordsTest {
  private static final JsonMapper JSON = JsonMapper.builder().build();
  private static final Path GOLDEN = Path.of("src/test/golden");

  /// Members of internal calls that older processes send, and that no result depends on.
  private static final Set<String> IGNORED_HINTS =
      Set.of("DataNodeService/buildIndex request /awaitsMerge");

  /// The storage location and class of every stored JSON record. Classes are given by name because
  /// many are not public.
  static final String STORED =
      """
      balance/channel role.coord.balance.ChannelAssignment
      broadcast/watermarks role.coord.broadcast.TombstoneKeeper$Watermarks
      catalog/alias wire.meta.AliasMeta
      catalog/collection wire.meta.CollectionMeta
      catalog/database wire.meta.DatabaseMeta
      catalog/file-resource wire.meta.FileResourceMeta
      catalog/grant wire.meta.GrantMeta
      catalog/index wire.meta.IndexMeta
      catalog/load wire.meta.LoadMeta
      catalog/partition-drop role.coord.catalog.Catalog$PartitionDrop
      catalog/principal wire.meta.PrincipalTags
      catalog/privilege-group wire.meta.PrivilegeGroupMeta
      catalog/replication-state wire.meta.ReplicationState
      catalog/resource-group wire.meta.ResourceGroupMeta
      catalog/role wire.meta.RoleMeta
      catalog/retained role.coord.catalog.Catalog$Retention
      backup/manifest wire.service.BackupManifest
      catalog/snapshot wire.meta.SnapshotMeta
      catalog/start role.coord.catalog.Catalog$StartPositions
      catalog/user wire.meta.UserMeta
      coord/backup-origin wire.service.BackupManifest$Origin
      coord/group-nodes role.coord.resourcegroup.ResourceGroupManager$GroupNodes
      tso/timeline role.coord.context.Timeline
      coord/scrub role.coord.scrub.ScrubStore$Entry
      import/begun role.coord.imports.InFlightFile
      import/end wire.message.Message$EndImport
      import/file role.coord.imports.ImportedFile
      import/job role.coord.imports.ImportJob
      replication/progress role.coord.replication.LinkProgress
      segments/checkpoint wire.service.DataCoordService$ChannelCheckpoint
      segments/compaction role.coord.compaction.CompactionJob
      segments/delta wire.meta.DeltaLogMeta
      segments/seg role.coord.segment.SegmentRecord
      session server.cluster.Session$Member
      session/health server.cluster.HealthReport
      snapshot/part wire.meta.SnapshotMeta$Contents
      snapshot.json role.coord.ddl.SnapshotDirectory$Manifest
      store/identity server.identity.IdentityRecord
      streaming/flush role.streaming.recovery.FlushPoint
      streaming/state role.streaming.shard.ChannelState$Snapshot
      """;

  private static List<GoldenFile> filesOf(int version) throws ClassNotFoundException {
    Path directory = GOLDEN.resolve("version-" + version);
    return List.of(
        new GoldenFile(directory.resolve("stored-records.tsv"), storedRecords()),
        new GoldenFile(directory.resolve("wal-messages.tsv"), walMessages()),
        new GoldenFile(directory.resolve("internal-calls.tsv"), internalCalls()));
  }

  static List<GoldenFile> latestFiles() throws ClassNotFoundException {
    return filesOf(ClusterVersion.LATEST);
  }

  static List<GoldenFile> files() throws ClassNotFoundException {
    List<GoldenFile> files = new ArrayList<>();
    for (int version = ClusterVersion.MINIMUM; version <= ClusterVersion.LATEST; version++) {
      files.addAll(filesOf(version));
    }
    return files;
  }

  /// Fails if the files exist, so that a change of format cannot keep its version.
  @BeforeAll
  static void createOnRequest() throws Exception {
    if (Boolean.getBoolean("elanus.golden.create")) {
      for (GoldenFile file : latestFiles()) {
        Files.createDirectories(file.path().getParent());
        file.create();
      }
    }
  }

  @ParameterizedTest
  @MethodSource("files")
  void decodesOldRecordsLosslessly(GoldenFile file) throws Exception {
    List<String> losses = new ArrayList<>();
    for (Line line : file.lines()) {
      String location = "\nline " + line.number() + ", " + line.name() + ": ";
      try {
        losses(file.format(line), line.encoded()).stream()
            .filter(loss -> !IGNORED_HINTS.contains(line.name() + " " + loss))
            .forEach(loss -> losses.add(location + loss));
      } catch (RuntimeException e) {
        losses.add(location + e);
      }
    }
    assertThat(losses)
        .as("values lost from %s (see docs/internals/format/README.md)", file)
        .isEmpty();
  }

  @ParameterizedTest
  @MethodSource("latestFiles")
  @Tag("full") // A few samples would miss components.
  void nothingIsAddedWithoutANewVersion(GoldenFile file) throws Exception {
    assertThat(file.missing())
        .as("missing from %s; add a cluster version (see docs/internals/format/README.md)", file)
        .isEmpty();
  }

  /// A release is a commit of main, or a heading of the changelog with a date. Its line in
  /// `releases.tsv` has its cluster version and the digest of that version's files.
  @Test
  void releasedVersionsAreFrozen() throws Exception {
    Map<String, String[]> frozen = new HashMap<>();
    for (String line : Files.readAllLines(GOLDEN.resolve("releases.tsv"))) {
      if (!line.startsWith("#")) {
        String[] columns = line.split("\t", -1);
        frozen.put(columns[0], columns);
      }
    }
    List<String> releases =
        Pattern.compile("(?m)^## (\\S+) - \\d{4}-")
            .matcher(Files.readString(Path.of("../CHANGELOG.md")))
            .results()
            .map(heading -> heading.group(1))
            .toList();
    assertThat(frozen.keySet())
        .as(
            "releases.tsv; the line of a new release ends with %d and %s",
            ClusterVersion.LATEST, digestOf(ClusterVersion.LATEST))
        .containsAll(releases);

    for (String[] release : frozen.values()) {
      int version = Integer.parseInt(release[1]);
      assertThat(version)
          .as("the cluster version of %s, which must stay supported", release[0])
          .isBetween(ClusterVersion.MINIMUM, ClusterVersion.LATEST);
      assertThat(digestOf(version))
          .as("the files of version %d, which %s has frozen", version, release[0])
          .isEqualTo(release[2]);
    }
    assertThat(frozen.values().stream().map(release -> Integer.parseInt(release[1])))
        .as("every version but the latest is frozen")
        .containsAll(
            IntStream.range(ClusterVersion.MINIMUM, ClusterVersion.LATEST).boxed().toList());
  }

  private static String digestOf(int version) throws Exception {
    List<String> lines = new ArrayList<>();
    for (GoldenFile file : filesOf(version)) {
      lines.addAll(Files.readAllLines(file.path()));
    }
    return Sha256.hex(String.join("\n", lines).getBytes(UTF_8));
  }

  record Extended(long rows, long bytes) {}

  record Renamed(long rowCount) {}

  record Nested(List<Renamed> parts) {}

  record Narrowed(float rows) {}

  /// Tests the check itself. 16777217 is 2^24 + 1, the smallest positive integer that a float
  /// cannot represent.
  @Test
  void detectsRenamedAndNarrowedComponentsButAllowsNewOnes() {
    String old = "{\"rows\":16777217}";
    assertThat(losses(stored(Extended.class), old)).isEmpty();
    assertThat(losses(stored(Renamed.class), old)).containsExactly("/rows");
    assertThat(losses(stored(Narrowed.class), old)).containsExactly("/rows");
    assertThat(losses(stored(Nested.class), "{\"parts\":[" + old + "]}"))
        .containsExactly("/parts/0/rows");
  }

  private static Map<String, Format> storedRecords() throws ClassNotFoundException {
    Map<String, Format> formats = new HashMap<>();
    for (String line : STORED.lines().toList()) {
      String[] parts = line.split(" ", 2);
      formats.put(parts[0], stored(Class.forName("io.elanus." + parts[1])));
    }
    return formats;
  }

  private static Format stored(Class<?> type) {
    return new Format(
        samples -> samples.generate(type),
        value -> new String(WireJson.write(value), UTF_8),
        json -> WireJson.read(json.getBytes(UTF_8), type));
  }

  /// The bytes of a WAL message next to the values that they must decode to.
  record WalSample(MessageType type, MessageHeader header, Message body, byte[] bytes) {
    static WalSample of(WalMessage message) {
      return new WalSample(
          message.type(), message.header(), message.body(), MessageCodec.encode(message));
    }
  }

  private static Map<String, Format> walMessages() {
    Map<String, Format> formats = new HashMap<>();
    for (Class<?> body : subtypes(Message.class).toList()) {
      formats.put(
          MessageType.of(body.asSubclass(Message.class)).name(),
          new Format(
              samples -> {
                MessageHeader header = (MessageHeader) samples.generate(MessageHeader.class);
                return WalSample.of(new WalMessage(header, (Message) samples.generate(body)));
              },
              value -> new String(WireJson.write(value), UTF_8),
              json -> WalSample.of(walMessage(JSON.readTree(json).path("bytes")))));
    }
    return formats;
  }

  private static Map<String, Format> internalCalls() {
    Map<String, Format> formats = new HashMap<>();
    for (List<? extends Endpoint<?, ?>> service : Endpoints.ALL.values()) {
      for (Endpoint<?, ?> call : service) {
        addInternal(formats, call.name() + " request", call.request());
        addInternal(formats, call.name() + " response", call.response());
      }
    }
    return formats;
  }

  private static void addInternal(Map<String, Format> formats, String name, Class<?> declared) {
    for (Class<?> kind : subtypes(declared).toList()) {
      formats.put(
          declared.isSealed() ? name + " " + kind.getSimpleName() : name,
          new Format(
              samples -> samples.generate(kind),
              value -> new String(InlineJson.write(value, declared), UTF_8),
              json -> InlineJson.read(json.getBytes(UTF_8), declared)));
    }
  }

  private static Stream<Class<?>> subtypes(Class<?> type) {
    return type.isSealed()
        ? Arrays.stream(type.getPermittedSubclasses()).flatMap(GoldenRecordsTest::subtypes)
        : Stream.of(type);
  }

  /// Returns the paths of the values of `golden` that do not survive decoding and encoding.
  private static List<String> losses(Format format, String golden) {
    String current = format.encode().apply(format.decode().apply(golden));
    List<String> losses = new ArrayList<>();
    compare("", JSON.readTree(golden), JSON.readTree(current), losses);
    return losses;
  }

  private static void compare(String path, JsonNode old, JsonNode current, List<String> losses) {
    if (old.isObject() && current.isObject()) {
      for (String name : old.propertyNames()) {
        compare(path + "/" + name, old.path(name), current.path(name), losses);
      }
    } else if (old.isArray() && current.isArray() && old.size() == current.size()) {
      for (int i = 0; i < old.size(); i++) {
        compare(path + "/" + i, old.path(i), current.path(i), losses);
      }
    } else if (!old.equals(current) && !isSameWalMessage(old, current)) {
      losses.add(path);
    }
  }

  /// The bytes of a message change when its body gains a component, so compare what they decode to.
  private static boolean isSameWalMessage(JsonNode old, JsonNode current) {
    try {
      return RandomRecords.describe(walMessage(old))
          .equals(RandomRecords.describe(walMessage(current)));
    } catch (RuntimeException notAMessage) {
      return false;
    }
  }

  private static WalMessage walMessage(JsonNode base64) {
    return MessageCodec.decode(Base64.getDecoder().decode(base64.stringValue()));
  }
}
