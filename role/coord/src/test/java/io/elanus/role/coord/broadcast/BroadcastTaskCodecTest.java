package io.elanus.role.coord.broadcast;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.LeaseId;
import java.util.Base64;
import org.junit.jupiter.api.Test;

/// Pins the stored format of broadcast tasks.
class BroadcastTaskCodecTest {
  /// A pending task of version 2 that creates the alias "latest", before its first append.
  private static final String PENDING =
      """
      AgEA0AIBNR1ieS1kZXYtcm9vdGNvb3JkLWRtbF8wX3ZjY2hhbgAAAAAAAAAA//////////8AwAF7ImlkIjo0NTU1
      Mjk3MzMyMTU0OTAyNDIsInRhcmdldHMiOlsiYnktZGV2LXJvb3Rjb29yZC1kbWxfMF92Y2NoYW4iXSwia2V5cyI6
      W3siZG9tYWluIjoiREJfTkFNRSIsImtleSI6ImRlZmF1bHQiLCJzaGFyZWQiOmZhbHNlfSx7ImRvbWFpbiI6IkNM
      VVNURVIiLCJrZXkiOiIiLCJzaGFyZWQiOnRydWV9XSwiYWNrU3luY1VwIjpmYWxzZX0AW3siYWxpYXMiOnsiZGF0
      YWJhc2VJZCI6MSwiYWxpYXMiOiJsYXRlc3QiLCJjb2xsZWN0aW9uSWQiOjQ1NTUyOTczMzIxNTQ4NjEyNywiY3Jl
      YXRlZFRzIjowfX0BHWJ5LWRldi1yb290Y29vcmQtZG1sXzBfdmNjaGFuAP//////////AAAAAAAAAAA=
      """;

  @Test
  void decodesAPendingTaskOfVersion2() {
    byte[] stored = Base64.getMimeDecoder().decode(PENDING);
    KeyValue entry =
        new KeyValue(
            "broadcast/task/00455529733215490242",
            stored,
            /* createRevision= */ 1,
            /* modRevision= */ 1,
            LeaseId.NONE);

    BroadcastTask task = ((BroadcastTaskCodec.Unfinished) BroadcastTaskCodec.decode(entry)).task();

    assertThat(BroadcastTaskCodec.key(task.id())).isEqualTo(entry.key());
    assertThat(task.state()).isEqualTo(BroadcastTask.State.PENDING);
    assertThat(task.message().body().toString()).contains("alias=latest");
    assertThat(task.copies())
        .singleElement()
        .matches(copy -> copy.vchannel.isControlChannel() && !copy.appended && !copy.acked);
  }
}
