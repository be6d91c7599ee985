package io.elanus.common.inference;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Key;
import io.elanus.base.error.DbException;
import io.elanus.engine.model.LocalModels;
import io.elanus.wire.http.OriginList;
import java.net.URI;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;

/// The settings for local models and remote providers. Provider keys follow Milvus's configuration:
/// each provider has `.enable`, `.url` and `.credential`, which names an entry under
/// `credential.*`. Azure also has `.resource_name`.
public record ModelConfig(
    @Key(
            value = "credential.*",
            defaultValue = "",
            doc =
                "API keys of model providers, as credential.NAME.apikey. A function may use a"
                    + " key only if PROVIDER.credential names the key or credential.NAME.providers"
                    + " lists the provider.")
        Map<String, String> credentials,
    @Key(
            value = "function.textEmbedding.providers.*",
            empty = Key.Empty.REJECTED,
            defaultValue = "",
            doc =
                "Embedding providers: PROVIDER.enable (default true), PROVIDER.credential"
                    + " (the NAME of an API key), PROVIDER.url (overrides the default address) and"
                    + " azure_openai.resource_name. The tei provider calls the function's endpoint"
                    + " if it is allowed, and sends the key only to the origin of PROVIDER.url.")
        Map<String, String> embedding,
    @Key(
            value = "function.rerank.model.providers.*",
            empty = Key.Empty.REJECTED,
            defaultValue = "",
            doc =
                "Rerank providers, with the same keys as embedding providers. The vllm"
                    + " provider handles endpoints as tei does.")
        Map<String, String> rerank,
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
                "Directory of the models of the onnx provider, with one subdirectory per"
                    + " model in Hugging Face layout. Proxies run them, as do DataNodes during"
                    + " imports. If empty, a standalone server uses `models` in its data directory, and a cluster keeps installed models in its object store.")
        String localDirectory,
    @Key(
            value = "elanus.model.hub",
            empty = Key.Empty.KEPT,
            defaultValue = "https://huggingface.co",
            doc =
                "Model hub from which an administrator can install models by name. `HF_ENDPOINT` replaces the default. If empty, installing is disabled.")
        String hub,
    @Key(
            value = "elanus.model.hubRedirectDomains",
            empty = Key.Empty.KEPT,
            defaultValue = "huggingface.co,hf.co",
            doc =
                "Comma-separated domains to which, or to whose subdomains, the model hub may redirect a download over HTTPS.")
        String hubRedirectDomains,
    @Key(
            value = "elanus.model.threads",
            min = "0",
            max = "1024",
            defaultValue = "0",
            doc =
                "Number of threads that run local models; 0 uses half the cores, but at least one.")
        int localThreads,
    @Key(
            value = LocalModels.MIN_MEMORY_SETTING,
            min = "0",
            defaultValue = "640",
            unit = "MB",
            doc = "Memory that local models may reserve even if the budget has less to spare.")
        int localMinMemoryMb) {
  /// The default configuration, which has no credentials and no local models.
  public static final ModelConfig DEFAULT = ConfigBinder.defaults(ModelConfig.class);

  public ModelConfig {
    OriginList.parse("elanus.model.allowedEndpoints", allowedEndpoints); // Fail at startup.
  }

  LocalModels.Limits localLimits() {
    return new LocalModels.Limits(
        localThreads,
        (long) localMinMemoryMb << 20,
        /* minTimeout= */ Duration.ofSeconds(30),
        /* minLoadTimeout= */ Duration.ofMinutes(5));
  }

  boolean allowsEndpoint(URI endpoint) {
    return OriginList.parse("elanus.model.allowedEndpoints", allowedEndpoints).contains(endpoint);
  }

  /// Returns whether `credential.NAME.providers` lists `provider`.
  boolean isBound(String name, String provider) {
    return Arrays.stream(credentials.getOrDefault(name + ".providers", "").split(","))
        .anyMatch(listed -> listed.strip().equalsIgnoreCase(provider));
  }

  /// Returns the API key of a credential. Throws PARAMETER_INVALID if it is not configured.
  String apiKey(String name) {
    String key = credentials.get(name + ".apikey");
    if (key == null) {
      throw DbException.invalid(
          name + " is not a apikey crediential, can not find key: " + name + ".apikey");
    }
    return key.strip(); // Keys read from files end with a newline.
  }

  @Override
  public String toString() {
    return "ModelConfig[" + embedding + ", " + rerank + "]"; // Omits the API keys.
  }
}
