package io.elanus.dist;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.wire.message.LockPattern;
import io.elanus.wire.message.MessageType;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/// Checks that the message table in docs/internals/broadcast.md matches [MessageType].
class MessageTableTest {
  @Test
  void documentedTableMatchesMessageTypes() throws IOException {
    Path page = Path.of("..").toAbsolutePath().normalize().resolve("docs/internals/broadcast.md");
    String table =
        "| message | number, version | locks on the WAL | targets | acknowledged by | resource keys | replicated |\n"
            + "| --- | --- | --- | --- | --- | --- | --- |\n"
            + Arrays.stream(MessageType.values())
                .map(MessageTableTest::row)
                .collect(Collectors.joining());

    assertThat(Files.readString(page)).as("the page must contain this table").contains(table);
  }

  private static String row(MessageType type) {
    String lock =
        switch (type.scope()) {
          case NONE -> "made by the sequencer";
          case SHARED -> "shared";
          case VCHANNEL -> "VChannel";
          case PCHANNEL -> "PChannel";
        };
    String acks =
        switch (type.acks()) {
          case FAST -> type.isBroadcast() ? "Broadcaster" : "";
          case SYNC_UP -> "consumers (AckSyncUp)";
        };
    List<String> cells =
        List.of(
            type.name(),
            type.number() + ", " + type.version(),
            lock,
            type.targets().toString(),
            acks,
            type.lockPatterns().stream()
                .map(LockPattern::toString)
                .collect(Collectors.joining("; or ")),
            type.isReplicable() ? "yes" : "no");
    return "| " + String.join(" | ", cells) + " |\n";
  }
}
