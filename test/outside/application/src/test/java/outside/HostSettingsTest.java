package outside;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.elanus.server.embedded.Elanus;
import java.nio.file.Path;
import java.security.Security;
import java.util.List;
import java.util.Map;
import java.util.TimeZone;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HostSettingsTest {
  @Test
  void leavesSystemPropertiesAndSecurityProvidersUnchanged(@TempDir Path data) throws Exception {
    TimeZone.getDefault(); // The JDK sets user.timezone on first use.
    Map<Object, Object> properties = new TreeMap<>(System.getProperties());
    var providers = List.of(Security.getProviders());

    try (var db = Elanus.start(data)) {
      String name = "{'collectionName': 'c', ";
      Support.post(db.uri(), "collections/create", name + "'dimension': 2}");
      Support.post(db.uri(), "entities/insert", name + "'data': [{'id': 7, 'vector': [1, 0]}]}");
      String hits =
          Support.post(
              db.uri(), "entities/search", name + "'data': [[1, 0]], 'consistencyLevel': 'Strong'}");
      assertTrue(hits.contains("\"id\":7"), hits);
    }

    assertEquals(properties, new TreeMap<>(System.getProperties()));
    assertEquals(providers, List.of(Security.getProviders()));
  }
}
