package io.elanus.common.inference;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Key;
import io.elanus.base.error.DbException;
import io.elanus.wire.http.OriginList;
import java.net.URI;
import java.util.Arrays;
import java.util.Map;

/// Settings of models and of the services that run them, the latter under Milvus' documented names:
/// each provider has `enable`, `credential` (a name below `credential`) and `url`; Azure has
/// `resource_name` too.
///
/// Immutable.
public record ModelConfig(
    @Key(
            value = "credential.*",
            defaultValue = "",
            doc =
                "API keys of model services, as credential.NAME.apikey. A function can name a key only if"
                    + " it is its provider's credential or credential.NAME.providers lists the provider.")
        Map<String, String> credentials,
    @Key(
            value = "function.textEmbedding.providers.*",
            defaultValue = "",
            doc =
                "Services that embed texts: PROVIDER.enable (true), PROVIDER.credential (the NAME of"
                    + " an API key), PROVIDER.url (the provider's own), azure_openai.resource_name (for"
                    + " its url). tei calls its function's endpoint, if allowed, and sends the key only to the"
                    + " host of PROVIDER.url.")
        Map<String, String> embedding,
    @Key(
            value = "function.rerank.model.providers.*",
            defaultValue = "",
            doc =
                "Services that rank hits by their texts, with the same settings; vllm is like tei.")
        Map<String, String> ranking,
    @Key(
            value = "elanus.model.allowedEndpoints",
            defaultValue = "",
            doc =
                "Comma-separated origins that a function's `endpoint` may name besides its provider's"
                    + " url, such as `http://tei:8080`, or `http://tei:*` for any port.")
        String allowedEndpoints,
    @Key(
            value = "elanus.model.folder",
            defaultValue = "",
            doc =
                "Folder of models that run in proxies, and for imports in DataNodes (provider onnx), each"
                    + " a folder as on Hugging Face's hub; without it there are none.")
        String localDirectory,
    @Key(
            value = "elanus.model.threads",
            min = "0",
            max = "1024",
            defaultValue = "0",
            doc = "Threads that run these models; 0 takes half the cores, at least one.")
        int localThreads) {
  public static final ModelConfig DEFAULT = ConfigBinder.defaults(ModelConfig.class);

  public ModelConfig {
    OriginList.parse("elanus.model.allowedEndpoints", allowedEndpoints); // Fails at startup.
  }

  boolean allowsEndpoint(URI endpoint) {
    return OriginList.parse("elanus.model.allowedEndpoints", allowedEndpoints).contains(endpoint);
  }

  /// Returns whether `credential.NAME.providers` lists `provider`.
  boolean isBound(String name, String provider) {
    return Arrays.stream(credentials.getOrDefault(name + ".providers", "").split(","))
        .anyMatch(listed -> listed.strip().equalsIgnoreCase(provider));
  }

  /// The API key of this name; error 1100 without one.
  String apiKey(String name) {
    String key = credentials.get(name + ".apikey");
    if (key == null) {
      throw DbException.invalid(
          name + " is not a apikey crediential, can not find key: " + name + ".apikey");
    }
    return key.strip(); // Keys from files end with a newline.
  }

  @Override
  public String toString() {
    return "ModelConfig[" + embedding + ", " + ranking + "]"; // Keys must not get into logs.
  }
}
