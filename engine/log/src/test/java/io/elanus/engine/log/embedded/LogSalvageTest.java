package io.elanus.engine.log.embedded;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.fs.LocalDirectory;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.Gap;
import io.elanus.engine.log.WalRecord;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests where a salvage continues after a damaged record. Strings stand for bytes.
class LogSalvageTest {
  private static final PChannel CHANNEL = new PChannel("p");
  private static final int SALT = 0x1234_5679;

  @TempDir Path root;

  /// A restored copy of a directory appends to the same file, so even a frame with a later sequence
  /// can have the right salt.
  @Test
  void neverTakesAFrameFromTheSameFileInARowForARecord() throws IOException {
    SegmentedLog log = create();
    append(log, "first");
    int row = size();
    append(log, "stale 1", "stale 2", "stale 3");
    log.close();
    String copy = Files.readString(file(), ISO_8859_1);

    log = create();
    append(log, "first");
    append(log, copy);
    append(log, "last");
    log.close();

    byte[] intact = Files.readAllBytes(file());
    // Each byte of the header, and one of the payload.
    for (int offset = row; offset <= row + RecordFrame.HEADER_BYTES; offset++) {
      Files.write(file(), intact);
      flip(offset);
      assertThat(scan().gaps()).as("offset %d", offset).containsExactly(new Gap(1, 2));
      assertThat(salvaged()).as("offset %d", offset).containsExactly("first", "last");
    }
  }

  /// A client can predict the offset of its row, and the salt that an erased header seems to have.
  @ParameterizedTest
  @ValueSource(ints = {0, -1})
  void neverTakesAForgedFrameForARecordAfterAnErasedHeader(int fill) throws IOException {
    SegmentedLog log = create();
    append(log, "first");
    int payload = size() + RecordFrame.HEADER_BYTES;
    byte[] forged = new byte[RecordFrame.HEADER_BYTES];
    RecordFrame.putHeader(
        RecordFrame.littleEndian(forged),
        /* origin= */ payload,
        /* salt= */ fill,
        /* sequence= */ 1,
        /* groupIndex= */ 0,
        bytes("forged"),
        new CRC32C());
    append(log, new String(forged, ISO_8859_1) + "forged");
    log.close();

    byte[] content = Files.readAllBytes(file());
    Arrays.fill(content, 0, payload, (byte) fill);
    Files.write(file(), content);

    assertThat(salvaged()).isEmpty();
  }

  /// After a power failure, only a later group may show that the damaged record was acknowledged.
  @Test
  void keepsTheRestOfADamagedGroupThatTheMarkDoesNotCover() throws IOException {
    SegmentedLog log = create();
    Path mark = file().resolveSibling(DurableMark.NAME);
    log.persistMark();
    byte[] outdated = Files.readAllBytes(mark);
    int damaged = size();
    append(log, "damaged", "same group");
    append(log, "later group");
    log.close();
    Files.write(mark, outdated);
    flip(damaged);

    assertThat(salvaged()).containsExactly("same group", "later group");
  }

  private Path file() {
    return root.resolve("p").resolve(LogSegment.nameOf(0));
  }

  private int size() throws IOException {
    return (int) Files.size(file());
  }

  private SegmentedLog create() throws IOException {
    Path directory = root.resolve("p");
    LocalDirectory.deleteTree(directory);
    return SegmentedLog.createAt(
        new SegmentedLog.Deps(
            CHANNEL,
            LocalDirectory.openOrCreate(directory),
            EmbeddedWalOptions.DEFAULT,
            () -> SALT),
        /* base= */ 0);
  }

  private static ByteBuffer bytes(String payload) {
    return ByteBuffer.wrap(payload.getBytes(ISO_8859_1));
  }

  private static void append(SegmentedLog log, String... group) throws IOException {
    log.append(Stream.of(group).map(LogSalvageTest::bytes).toList());
  }

  private void flip(int offset) throws IOException {
    byte[] content = Files.readAllBytes(file());
    content[offset] ^= 0x10;
    Files.write(file(), content);
  }

  private LogSalvage scan() throws IOException {
    return LogSalvage.scan(root, CHANNEL, MessageId.NONE);
  }

  private List<String> salvaged() throws IOException {
    List<String> payloads = new ArrayList<>();
    LogSalvage.Editor collector =
        new LogSalvage.Editor() {
          @Override
          public List<ByteBuffer> edit(List<WalRecord> records) {
            records.forEach(record -> payloads.add(new String(record.payload(), ISO_8859_1)));
            return List.of();
          }

          @Override
          public List<ByteBuffer> finish() {
            return List.of();
          }
        };
    scan().rewrite(Files.createTempDirectory(root, "new"), /* origin= */ 0, new Rng(1), collector);
    return payloads;
  }
}
