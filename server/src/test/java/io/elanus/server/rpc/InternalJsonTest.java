package io.elanus.server.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.service.OutputLimit;
import io.elanus.wire.service.ReadRequest;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests that requests from older builds, which lack newer members, get safe defaults.
class InternalJsonTest {
  @Test
  void defaultsMissingOutputLimitToMaximum() {
    ReadRequest.Query query =
        new ReadRequest.Query(
            new ReadRequest.Scope(
                new VChannel("c_7v0"), new CollectionId(7), List.of(), /* ignoreGrowing= */ false),
            new ReadRequest.Guarantee(HybridTs.ZERO, null),
            "",
            List.of(),
            -1);
    String json =
        new String(
            InlineJson.write(query.withOutputLimit(5), ReadRequest.class), StandardCharsets.UTF_8);
    String older = json.replace(",\"outputLimit\":{\"read\":\"query\",\"bytes\":5}", "");

    ReadRequest read = InlineJson.read(older.getBytes(StandardCharsets.UTF_8), ReadRequest.class);

    assertThat(older).doesNotContain("outputLimit");
    assertThat(((ReadRequest.Query) read).outputLimit()).isEqualTo(OutputLimit.LARGEST);
  }
}
