package io.elanus.it;

import io.elanus.it.support.RestClient;
import io.elanus.it.support.UpdateRace;
import io.elanus.server.embedded.Elanus;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// The options and errors of an update are tested in `test/features/test_updates.py`.
@Timeout(value = 120, unit = TimeUnit.SECONDS)
class UpdateByFilterIT {
  @Test
  void losesNoConcurrentWrite() throws Exception {
    try (Elanus db = Elanus.inMemory(Map.of());
        RestClient rest = new RestClient(db.uri())) {
      new UpdateRace(rest).run();
    }
  }
}
