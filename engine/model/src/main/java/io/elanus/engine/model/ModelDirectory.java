package io.elanus.engine.model;

import io.elanus.base.error.DbException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.MissingNode;

/// The files and configuration of a model in Hugging Face layout: `model.onnx` or
/// `onnx/model.onnx`, `tokenizer.json`, and optionally the sentence-transformers configuration.
/// Without the latter, embeddings are mean-pooled and normalized, which suits most models.
///
/// Immutable.
///
/// @param maxTokens the length at which input is truncated
record ModelDirectory(
    Path onnx, Path tokenizer, Pooling pooling, boolean normalizes, int maxTokens) {
  private static final JsonMapper JSON = JsonMapper.builder().build();
  private static final int DEFAULT_MAX_TOKENS = 512;

  /// Maximum tokens per inference call, and therefore per input. Attention memory grows
  /// quadratically with length.
  static final int MAX_BATCH_TOKENS = 4096;

  /// A larger `model_max_length` means that no limit is declared; some tokenizers write 10³⁰.
  private static final int NO_LIMIT = 1_000_000;

  private static final Map<String, Pooling> MODES =
      Map.of(
          "pooling_mode_mean_tokens", Pooling.MEAN,
          "pooling_mode_cls_token", Pooling.CLS,
          "pooling_mode_max_tokens", Pooling.MAX,
          "pooling_mode_lasttoken", Pooling.LAST_TOKEN);

  /// Returns the directory of a model. Throws PARAMETER_INVALID if it does not exist or is outside
  /// `root`.
  static Path find(Path root, String name) {
    Path directory = resolveWithin(root, name);
    if (directory == null || !Files.isDirectory(directory)) {
      throw DbException.invalid("model [" + name + "] was not found in the model directory");
    }
    return directory;
  }

  /// Reads the configuration. Throws PARAMETER_INVALID for a missing file or an unsupported module.
  static ModelDirectory read(Path directory, String name) {
    Path onnx = resolveWithin(directory, "model.onnx");
    if (onnx == null) {
      onnx = resolveWithin(directory, "onnx/model.onnx");
    }
    Path tokenizer = resolveWithin(directory, "tokenizer.json");
    if (onnx == null || tokenizer == null) {
      throw DbException.invalid(
          "model [%s] has no %s"
              .formatted(name, onnx == null ? "model.onnx or onnx/model.onnx" : "tokenizer.json"));
    }
    boolean normalizes = true;
    // The directory in which sentence-transformers stores the pooling module by default.
    String pooling = "1_Pooling";
    JsonNode modules = readJson(directory, "modules.json");
    if (!modules.isMissingNode()) {
      normalizes = false;
      for (JsonNode module : modules) {
        String type = module.path("type").asString("");
        switch (type.substring(type.lastIndexOf('.') + 1)) {
          case "Transformer" -> {}
          case "Pooling" -> pooling = module.path("path").asString(pooling);
          case "Normalize" -> normalizes = true;
          default ->
              throw DbException.invalid("model [" + name + "] uses an unsupported module: " + type);
        }
      }
    }
    return new ModelDirectory(
        onnx,
        tokenizer,
        pooling(name, readJson(directory, pooling + "/config.json")),
        normalizes,
        maxTokens(directory));
  }

  private static Pooling pooling(String name, JsonNode config) {
    Pooling found = null;
    for (Map.Entry<String, JsonNode> setting : config.properties()) {
      if (setting.getKey().startsWith("pooling_mode_") && setting.getValue().asBoolean(false)) {
        Pooling mode = MODES.get(setting.getKey());
        if (mode == null || found != null) {
          throw DbException.invalid(
              "model [" + name + "] uses an unsupported pooling mode: " + setting.getKey());
        }
        found = mode;
      }
    }
    return found == null ? Pooling.MEAN : found;
  }

  private static int maxTokens(Path directory) {
    long max = readJson(directory, "sentence_bert_config.json").path("max_seq_length").asLong(0);
    if (max < 1) {
      double declared =
          readJson(directory, "tokenizer_config.json").path("model_max_length").asDouble(0);
      max = declared >= 1 && declared <= NO_LIMIT ? (long) declared : DEFAULT_MAX_TOKENS;
    }
    return (int) Math.min(max, MAX_BATCH_TOKENS);
  }

  /// Returns the parsed file, or a missing node if it does not exist.
  private static JsonNode readJson(Path directory, String file) {
    Path path = resolveWithin(directory, file);
    if (path == null) {
      return MissingNode.getInstance();
    }
    try {
      return JSON.readTree(Files.readAllBytes(path));
    } catch (IOException | JacksonException e) {
      throw DbException.invalid("model file " + file + " can't be read").causedBy(e);
    }
  }

  /// Returns the real path of `name`, or null if it does not exist or escapes `root` through `..`
  /// or a symbolic link.
  private static @Nullable Path resolveWithin(Path root, String name) {
    try {
      Path real = root.toRealPath();
      Path path = real.resolve(name).normalize();
      if (path.equals(real) || !path.startsWith(real)) {
        return null;
      }
      path = path.toRealPath();
      return path.startsWith(real) ? path : null;
    } catch (IOException | InvalidPathException e) {
      return null;
    }
  }
}
