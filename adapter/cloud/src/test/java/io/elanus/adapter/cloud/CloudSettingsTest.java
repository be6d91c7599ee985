package io.elanus.adapter.cloud;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CloudSettingsTest {
  private static String locationOf(String account, String address, String port) {
    Map<String, String> settings =
        Map.of("minio.accessKeyID", account, "minio.address", address, "minio.port", port);
    return new AzureBucket(Cloud.AZURE.config(settings), Map.of()).location();
  }

  @ParameterizedTest
  @CsvSource({
    "core.windows.net, 9000, https://mine.blob.core.windows.net",
    "core.windows.net, 443, https://mine.blob.core.windows.net",
    "core.chinacloudapi.cn:443, 1, https://mine.blob.core.chinacloudapi.cn"
  })
  void addressOfAzureIsASuffix(String address, String port, String endpoint) {
    assertThat(locationOf("mine", address, port)).endsWith(" " + endpoint + "/a-bucket");
  }

  @ParameterizedTest
  @CsvSource({
    "minioadmin, core.windows.net, minio.accessKeyID",
    "mine, localhost:9000, minio.address",
    "mine, mine.blob.core.windows.net, minio.address"
  })
  void rejectsWhatIsNoAzureAccount(String account, String address, String key) {
    assertThatThrownBy(() -> locationOf(account, address, "443")).hasMessageContaining(key);
  }

  @ParameterizedTest
  @CsvSource({
    "gcpnative, false, minio.useIAM or minio.gcpCredentialJSON",
    "gcp, true, set minio.cloudProvider to gcpnative",
    "aliyun, true, the identities of 'aliyun' are not supported",
    "gcs, false, gcpnative"
  })
  void rejectsProvidersThatCannotSignIn(String provider, String useIam, String text) {
    assertThatThrownBy(() ->
            Cloud.AZURE.config(Map.of("minio.cloudProvider", provider, "minio.useIAM", useIam)))
        .hasMessageContaining(text);
  }

  @Test
  void sendsNoAccessTokenInClearText() {
    Map<String, String> settings = Map.of("minio.address", "storage.googleapis.com:443");

    assertThatThrownBy(() -> new GoogleBucket(Cloud.GOOGLE.config(settings), Map.of()))
        .hasMessageContaining("minio.useSSL");
  }

  @Test
  void rejectsAMalformedAzureKey() {
    Map<String, String> settings =
        Map.of(
            "minio.accessKeyID",
            "mine",
            "minio.address",
            "core.windows.net",
            "minio.secretAccessKey",
            "hunter-2");

    assertThatThrownBy(() -> new AzureBucket(Cloud.AZURE.config(settings), Map.of()))
        .hasMessageContaining("minio.secretAccessKey")
        .hasMessageNotContaining("hunter");
  }

  @Test
  void doesNotQuoteMalformedSecrets() {
    assertThatThrownBy(() ->
            new GoogleBucket(
                Cloud.GOOGLE.config(Map.of("minio.gcpCredentialJSON", "hunter2")), Map.of()))
        .hasMessageContaining("minio.gcpCredentialJSON")
        .hasMessageNotContaining("hunter2");
    assertThatThrownBy(() ->
            new AzureBucket(
                Cloud.AZURE.config(Map.of()), Map.of(AzureBucket.CONNECTION_STRING, "hunter2")))
        .hasMessageContaining(AzureBucket.CONNECTION_STRING)
        .hasMessageNotContaining("hunter2");
  }
}
