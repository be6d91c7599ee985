package io.elanus.common.inference;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.ModelId;
import io.elanus.wire.http.OriginList;
import java.net.URI;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/// The case-insensitive parameters of an embedding or rerank function, combined with the settings
/// of its provider. Accessors throw PARAMETER_INVALID for a malformed value.
///
/// Immutable.
class ModelParams {
  private final Map<String, String> values = new TreeMap<>();
  private final ModelConfig config;
  private final Map<String, String> providers;
  private final String provider;

  /// Creates the parameters. `providers` holds the embedding or rerank settings, keyed by
  /// `PROVIDER.NAME`.
  ModelParams(Map<String, String> params, ModelConfig config, Map<String, String> providers) {
    params.forEach((key, value) -> values.put(key.toLowerCase(Locale.ROOT), value));
    this.config = config;
    this.providers = providers;
    this.provider = get("provider", "").toLowerCase(Locale.ROOT);
  }

  final String provider() {
    return provider;
  }

  /// Returns whether the model runs in this process.
  final boolean isLocal() {
    return provider.equals("onnx");
  }

  /// Returns a setting of the provider, or null if it is absent or blank.
  final @Nullable String setting(String name) {
    String value = providers.get(provider + "." + name);
    return value == null || value.isBlank() ? null : value.strip();
  }

  final boolean isEnabled() {
    return !"false".equalsIgnoreCase(setting("enable"));
  }

  final String get(String name, String defaultValue) {
    return values.getOrDefault(name, defaultValue);
  }

  final String required(String name) {
    String value = get(name, "");
    if (value.isEmpty()) {
      throw DbException.missing(name + " is required for the provider " + provider);
    }
    return value;
  }

  /// Returns the model of a function that [is local][#isLocal].
  final ModelId localModel() {
    required("model_name");
    return Objects.requireNonNull(ModelId.of(values));
  }

  final String model() {
    return get("model_name", "");
  }

  final long getLong(String name, long defaultValue) {
    String text = values.get(name);
    try {
      return text == null ? defaultValue : Long.parseLong(text.strip());
    } catch (NumberFormatException e) {
      throw DbException.invalid(
              "[%s param's value: %s] is not a valid number".formatted(name, text))
          .causedBy(e);
    }
  }

  /// Returns a JSON object with the boolean parameter `name`, or an empty one if it is not set, so
  /// that the provider's default applies.
  final ObjectNode flagIfSet(String name) {
    ObjectNode members = ModelHttpClient.JSON.createObjectNode();
    String text = get(name, "").toLowerCase(Locale.ROOT);
    if (text.isEmpty()) {
      return members;
    }
    if (!text.equals("true") && !text.equals("false")) {
      throw DbException.invalid(
          "[%s param's value: %s] is invalid, only supports: [true/false]; it is not bool type"
              .formatted(name, text));
    }
    return members.put(name, text.equals("true"));
  }

  /// Returns the maximum number of texts per call: `max_client_batch_size`, capped at 100,000.
  final int batchSize(int defaultValue) {
    long batchSize = getLong("max_client_batch_size", defaultValue);
    if (batchSize < 1) {
      throw DbException.invalid(
          "[max_client_batch_size param's value: " + batchSize + "] must be greater than 0");
    }
    return (int) Math.min(batchSize, 100_000);
  }

  /// Returns the members of a request that tell TEI whether and from which side to truncate.
  final ObjectNode teiTruncation() {
    ObjectNode members = flagIfSet("truncate");
    String direction = get("truncation_direction", "");
    if (!List.of("", "Left", "Right").contains(direction)) {
      throw DbException.invalid(
          "[truncation_direction param's value: "
              + direction
              + "] is not invalid, only supports [Left/Right]");
    }
    return direction.isEmpty() ? members : members.put("truncation_direction", direction);
  }

  /// Returns the configured URL of the provider, or `defaultValue`.
  final URI url(String defaultValue) {
    String configured = setting("url");
    return parseHttpUri(configured == null ? defaultValue : configured);
  }

  /// Resolves `path` against the function's `endpoint`, which the operator must have allowed.
  final URI endpoint(String path) {
    URI endpoint = parseHttpUri(get("endpoint", ""));
    if (!isProviderOrigin(endpoint) && !config.allowsEndpoint(endpoint)) {
      throw DbException.invalid(
          "endpoint: ["
              + endpoint
              + "] is not allowed; it must be the configured url of the provider "
              + provider
              + " or be listed in the setting elanus.model.allowedEndpoints");
    }
    return endpoint.resolve(path);
  }

  private boolean isProviderOrigin(URI endpoint) {
    String url = setting("url");
    return url != null && OriginList.isSameOrigin(parseHttpUri(url), endpoint);
  }

  /// Returns the API key from the function's credential, the provider's credential or the
  /// environment variable, in that order; null if there is none.
  private @Nullable String apiKey(String envVariable) {
    String name = values.getOrDefault("credential", setting("credential"));
    if (name == null || name.isEmpty()) {
      return environment(envVariable);
    }
    String key = config.apiKey(name);
    if (!name.equalsIgnoreCase(setting("credential")) && !config.isBound(name, provider)) {
      throw DbException.invalid(
          "credential [%s] is not bound to the provider %s; see the setting credential.%s.providers"
              .formatted(name, provider, name));
    }
    return key;
  }

  final String requiredKey(String envVariable) {
    String key = apiKey(envVariable);
    if (key == null || key.isEmpty()) {
      throw DbException.invalid(
          "missing credentials config or configure the "
              + envVariable
              + " environment variable in the Milvus service");
    }
    return key;
  }

  /// Returns the `Authorization` header with the key from [#apiKey], which must exist.
  final Map<String, String> bearer(String envVariable) {
    return Map.of("Authorization", "Bearer " + requiredKey(envVariable));
  }

  /// Returns the headers for a user-supplied endpoint. The API key is sent only if the endpoint has
  /// the origin of the provider's `url` setting; otherwise any user who may search could steal it.
  final Map<String, String> bearerOfEndpoint(String envVariable) {

    URI endpoint = endpoint("/");
    if (isProviderOrigin(endpoint)) {
      String key = apiKey(envVariable);
      return key == null ? Map.of() : Map.of("Authorization", "Bearer " + key);
    }
    if (!get("credential", "").isEmpty()) {
      throw DbException.invalid(
          "cannot send a credential to ["
              + endpoint
              + "], which is not the configured url of the provider "
              + provider);
    }
    return Map.of();
  }

  static @Nullable String environment(String envVariable) {
    String value = System.getenv(envVariable);
    return value == null || value.isBlank() ? null : value.strip();
  }

  private static URI parseHttpUri(String address) {
    try {
      URI uri = URI.create(address.strip());
      boolean isHttp = "http".equals(uri.getScheme()) || "https".equals(uri.getScheme());
      if (isHttp && uri.getHost() != null) {
        return uri;
      }
      if (isHttp && uri.getRawAuthority() != null) { // For example, 192.168.999.999.
        throw DbException.withMessageSuffix(
            ErrorCode.SERVICE_UNAVAILABLE,
            "call service failed: no such host: " + uri.getRawAuthority());
      }
    } catch (IllegalArgumentException e) {
      // Reported below.
    }
    throw DbException.invalid("endpoint: [" + address + "] is not a valid http/https link");
  }
}
