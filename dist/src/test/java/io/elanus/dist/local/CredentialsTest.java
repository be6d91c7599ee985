package io.elanus.dist.local;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.Settings;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests which credentials of a local cluster outlast a restart.
class CredentialsTest {
  private static final String SECRET = "ELANUS_CLUSTER_SECRET";

  @Test
  void keepsOnlyTheGeneratedClusterSecret(@TempDir Path data) throws IOException {
    Credentials first = new Credentials(data, Settings.of(Map.of()));
    first.write();
    Credentials configured =
        new Credentials(data, Settings.of(Map.of("elanus.cluster.secret", "configured")));
    configured.write();

    Credentials last = new Credentials(data, Settings.of(Map.of()));

    assertThat(configured.variables()).containsEntry(SECRET, "configured");
    assertThat(last.variables().get(SECRET)).isEqualTo(first.variables().get(SECRET));
    assertThat(last.s3Secret).isNotEqualTo(first.s3Secret);
  }
}
