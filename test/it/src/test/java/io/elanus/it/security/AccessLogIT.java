package io.elanus.it.security;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.it.support.RestClient;
import io.elanus.server.embedded.Elanus;
import io.milvus.v2.client.ConnectConfig;
import io.milvus.v2.client.MilvusClientV2;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests the access log for gRPC and REST requests.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class AccessLogIT {
  @TempDir private Path directory;

  @Test
  void logsEveryRequestWithoutPasswords() throws IOException {
    Map<String, String> settings =
        Map.of(
            "proxy.accessLog.enable", "true",
            "proxy.accessLog.localPath", directory.toString(),
            "proxy.accessLog.filename", "access.log");
    try (Elanus db = Elanus.inMemory(settings);
        RestClient rest = new RestClient(db.uri())) {
      MilvusClientV2 client =
          new MilvusClientV2(ConnectConfig.builder().uri(db.uri()).token("ann:secret-1").build());
      client.listCollections();
      client.close();
      rest.postOk("users/create", "{'userName': 'ben', 'password': 'secret-2'}");
      rest.post("entities/query", "{'collectionName': 'none', 'filter': 'id > 3'}");
    }

    String log = Files.readString(directory.resolve("access.log"));
    assertThat(log)
        .containsPattern("<ann: tcp-127.0.0.1:\\d+> ShowCollections \\[status: Successful]")
        .containsPattern("<Unknown: 127.0.0.1> /v2/vectordb/users/create \\[status: Successful]")
        .containsPattern(
            "entities/query \\[status: Failed] \\[code: 100].*\\[collection: none].*"
                + "\\[expr: id > 3]")
        .doesNotContain("secret");
  }
}
