package io.elanus.engine.model;

import io.elanus.base.bytes.Sha256;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.ModelId;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.DoubleNode;
import tools.jackson.databind.node.MissingNode;
import tools.jackson.databind.node.StringNode;

/// The files and configuration of a model in Hugging Face layout: `model.onnx` or
/// `onnx/model.onnx`, `tokenizer.json`, and optionally the sentence-transformers configuration.
/// Without the latter, embeddings are mean-pooled and normalized, which suits most models.
///
/// @param maxTokens the length at which input is truncated
/// @param weightBytes the size of the ONNX file and of its external data
/// @param tokenizerBytes an estimate of the loaded tokenizer's memory
/// @param digest covers the weights, the tokenizer and the options, but not the layout of the files
/// @param flaggedDigest the digest with the pooling of the `pooling_mode_*` flags. Functions have
///   it if a release that ignored `pooling_mode` has pinned them.
/// @param isOutdated whether `pooling` is that of such a function, although the model declares
///   another
record ModelDirectory(
    Path directory,
    Path onnx,
    Path tokenizer,
    Pooling pooling,
    boolean normalizes,
    int maxTokens,
    boolean truncatesLeft,
    long weightBytes,
    long tokenizerBytes,
    String digest,
    String flaggedDigest,
    boolean isOutdated) {
  /// Does not retain property names, of which a tokenizer has one per token.
  private static final JsonMapper JSON =
      JsonMapper.builder(
              JsonFactory.builder()
                  .disable(JsonFactory.Feature.CANONICALIZE_PROPERTY_NAMES)
                  .streamReadConstraints(
                      StreamReadConstraints.builder().maxStringLength(1 << 16).build())
                  .build())
          .build();

  /// Maximum tokens per inference call including padding, and therefore per input. Attention memory
  /// grows quadratically with length. Stored vectors depend on this limit (decision 0013).
  static final int MAX_TOKENS = 512;

  /// That of a vector field.
  static final int MAX_DIMENSION = 32_768;

  /// The limit for files that are parsed into a tree, which takes many times their size.
  private static final int MAX_CONFIG_BYTES = 64 << 10;

  /// The limit for the tokenizer's files, which are streamed. The largest known have 35 MB.
  private static final int MAX_TOKENIZER_BYTES = 64 << 20;

  /// The limit of a protobuf message. Larger weights are in external files.
  private static final long MAX_ONNX_BYTES = 2L << 30;

  /// The JVM and the native libraries of a model's process.
  private static final long PROCESS_BYTES = 64 << 20;

  /// A larger `model_max_length` means that no limit is declared; some tokenizers write 10³⁰.
  private static final int NO_LIMIT = 1_000_000;

  /// The values of `pooling_mode`, which replaces the flags since sentence-transformers 5.4.
  private static final Map<String, Pooling> MODES =
      Map.of(
          "mean",
          Pooling.MEAN,
          "cls",
          Pooling.CLS,
          "max",
          Pooling.MAX,
          "lasttoken",
          Pooling.LAST_TOKEN);

  private static final Map<String, Pooling> FLAGS =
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
      throw DbException.invalid(
          "model ["
              + name
              + "] was not found in the model directory; copy it there, or run 'elanus models install'");
    }
    return directory;
  }

  /// Reads the configuration, and all weights for the digest. Throws PARAMETER_INVALID for a
  /// missing file or an unsupported module.
  static ModelDirectory read(Path directory, String name) {
    return read(directory, ModelId.unpinned(name));
  }

  /// Like [#read(Path, String)], but keeps the pooling that `model` is pinned to.
  static ModelDirectory read(Path directory, ModelId model) {
    String name = model.name();
    Path onnx = findFile(directory, "model.onnx", MAX_ONNX_BYTES);
    if (onnx == null) {
      onnx = findFile(directory, "onnx/model.onnx", MAX_ONNX_BYTES);
    }
    Path tokenizer = findFile(directory, "tokenizer.json", MAX_TOKENIZER_BYTES);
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
    JsonNode config = readJson(directory, pooling + "/config.json");
    int maxTokens = maxTokens(directory);
    List<Path> weights = weightFiles(onnx);
    String rest = " " + normalizes + " " + maxTokens + digestsOf(tokenizer, weights);
    Pooling flagged = flaggedPooling(config);
    Pooling declared =
        config.has("pooling_mode") ? namedPooling(config.get("pooling_mode")) : flagged;
    String flaggedDigest = flagged == null ? "" : digestOf(flagged, rest);
    Pooling mode = model.isPinned() && model.accepts(flaggedDigest) ? flagged : declared;
    if (mode == null) {
      throw DbException.invalid("model [" + name + "] uses an unsupported pooling mode: " + config);
    }
    return new ModelDirectory(
        directory,
        onnx,
        tokenizer,
        mode,
        normalizes,
        maxTokens,
        tokenizerOption(directory, name, "truncation", "direction").equals("Left"),
        weights.stream().mapToLong(file -> file.toFile().length()).sum(),
        // A Unigram tokenizer builds a trie with a hash table in each node.
        tokenizer.toFile().length()
            * (tokenizerOption(directory, name, "model", "type").equals("Unigram") ? 34 : 12),
        digestOf(mode, rest),
        flaggedDigest,
        mode != declared);
  }

  /// Functions store the result, so its definition must not change.
  private static String digestOf(Pooling pooling, String rest) {
    return Sha256.hex((pooling.name() + rest).getBytes(StandardCharsets.UTF_8));
  }

  private static String digestsOf(Path tokenizer, List<Path> weights) {
    return Stream.concat(Stream.of(tokenizer), weights.stream())
        .map(file -> " " + digestOf(file))
        .collect(Collectors.joining());
  }

  private static String digestOf(Path file) {
    try (InputStream content = Files.newInputStream(file)) {
      return Sha256.hex(content);
    } catch (IOException e) {
      throw DbException.invalid("model file " + file.getFileName() + " can't be read").causedBy(e);
    }
  }

  /// Returns a summary of the names, sizes and modification times of a model's files.
  static String stampOf(Path directory) {
    try (Stream<Path> paths = Files.walk(directory, /* maxDepth= */ 2)) {
      return paths
          .map(Path::toFile)
          .map(file -> file.getName() + " " + file.length() + " " + file.lastModified())
          .collect(Collectors.joining("/"));
    } catch (IOException | UncheckedIOException e) {
      return "";
    }
  }

  /// Returns whether the directory of `other` now has this different model. The same files serve an
  /// outdated pooling and the declared one side by side, while texts are embedded anew.
  boolean replaces(ModelDirectory other) {
    return directory.equals(other.directory)
        && !digest.equals(other.digest)
        && !(isOutdated != other.isOutdated && flaggedDigest.equals(other.flaggedDigest));
  }

  /// Returns whether this configuration computes the vectors of `model`.
  boolean serves(ModelId model) {
    return model.isPinned() ? model.accepts(digest) : !isOutdated;
  }

  /// Returns what the owner of a collection has to know if this configuration [#isOutdated].
  String outdatedNotice(String name) {
    return "model [%s] declares another pooling than the %s pooling of the vectors that are stored for it, which their functions keep; for better results, embed the texts anew: add a nullable vector field and a function with this model but without %s, index and search that field, and drop the old one"
        .formatted(name, pooling.name().toLowerCase(Locale.ROOT), ModelId.DIGEST_PARAM);
  }

  /// Returns the commit from which the model was downloaded, or an empty string.
  String revision() {
    String revision = readJson(directory, LocalModels.SOURCE_FILE).path("revision").asString("");
    return ModelId.isRevision(revision) ? revision : "";
  }

  /// Estimates the memory of the model's process while it is idle.
  long residentBytes() {
    return PROCESS_BYTES + weightBytes + weightBytes / 4 + tokenizerBytes;
  }

  /// Estimates the memory for running `texts` inputs of up to `chars` characters each, for a model
  /// with 16 attention heads and 4,096 intermediate values per token.
  static long batchBytes(int texts, int chars) {
    // A character can be three tokens, and there are a few special ones.
    long tokens = Math.min(MAX_TOKENS, 3L * chars + 4);
    long attentionBytes = 3 * 16 * Float.BYTES * tokens;
    long layerBytes = 4 * 4096 * Float.BYTES;
    long tokenizerBytes = 512L * Math.min(chars, 128 * MAX_TOKENS);
    return Math.min(MAX_TOKENS, texts * tokens) * (attentionBytes + layerBytes) + tokenizerBytes;
  }

  /// Returns about 20 times what a core needs for `texts` inputs of the maximum length.
  Duration maxComputeTime(int texts) {
    return Duration.ofNanos(weightBytes / 4 * maxTokens * texts);
  }

  /// Includes the external data that the graph names or that has a conventional name, but not a
  /// copy such as `model.onnx.old`.
  private static List<Path> weightFiles(Path onnx) {
    Path parent = Objects.requireNonNull(onnx.getParent());
    String conventional = Pattern.quote(String.valueOf(onnx.getFileName())) + "([._]data(_\\d+)?)?";
    Set<Path> files = new TreeSet<>(Set.of(onnx));
    Consumer<String> add =
        name -> Stream.ofNullable(findFile(parent, name, Long.MAX_VALUE)).forEach(files::add);
    Stream.ofNullable(parent.toFile().list())
        .flatMap(Stream::of)
        .filter(name -> name.matches(conventional))
        .forEach(add);
    ExternalData.forEachLocation(onnx, add);
    return List.copyOf(files);
  }

  private static String tokenizerOption(Path directory, String name, String... keys) {
    try {
      return readValue(directory, "tokenizer.json", keys).asString("");
    } catch (DbException e) {
      throw e.inContext("tokenizer of model [" + name + "] can't be loaded");
    }
  }

  /// Returns null for an unknown mode, and for a list of several, whose results are concatenated.
  private static @Nullable Pooling namedPooling(JsonNode value) {
    JsonNode mode = value.isArray() && value.size() == 1 ? value.get(0) : value;
    return mode.isString() ? MODES.get(mode.stringValue()) : null;
  }

  /// Returns null if an unknown flag or several are set.
  private static @Nullable Pooling flaggedPooling(JsonNode config) {
    List<String> set =
        config.propertyNames().stream()
            .filter(key -> key.startsWith("pooling_mode_") && config.get(key).asBoolean(false))
            .toList();
    return set.isEmpty() ? Pooling.MEAN : set.size() == 1 ? FLAGS.get(set.getFirst()) : null;
  }

  private static int maxTokens(Path directory) {
    long max = readValue(directory, "sentence_bert_config.json", "max_seq_length").asLong(0);
    if (max < 1) {
      double declared =
          readValue(directory, "tokenizer_config.json", "model_max_length").asDouble(0);
      max = declared >= 1 && declared <= NO_LIMIT ? (long) declared : MAX_TOKENS;
    }
    return (int) Math.min(max, MAX_TOKENS);
  }

  /// Returns the parsed file, or a missing node if it does not exist.
  private static JsonNode readJson(Path directory, String file) {
    Path path = findFile(directory, file, MAX_CONFIG_BYTES);
    if (path == null) {
      return MissingNode.getInstance();
    }
    try {
      return JSON.readTree(Files.readAllBytes(path));
    } catch (IOException | JacksonException e) {
      throw DbException.invalid("model file " + file + " can't be read").causedBy(e);
    }
  }

  /// Returns the scalar under the nested `keys`, or a missing node, without holding the file in
  /// memory.
  private static JsonNode readValue(Path directory, String file, String... keys) {
    Path path = findFile(directory, file, MAX_TOKENIZER_BYTES);
    if (path == null) {
      return MissingNode.getInstance();
    }
    try (JsonParser parser = JSON.createParser(path)) {
      parser.nextToken();
      for (String key : keys) {
        if (!advanceTo(parser, key)) {
          return MissingNode.getInstance();
        }
      }
      return switch (parser.currentToken()) {
        case VALUE_STRING -> StringNode.valueOf(parser.getString());
        case VALUE_NUMBER_INT, VALUE_NUMBER_FLOAT ->
            DoubleNode.valueOf(Math.floor(parser.getDoubleValue()));
        case null, default -> MissingNode.getInstance();
      };
    } catch (JacksonException e) {
      throw DbException.invalid("model file " + file + " can't be read").causedBy(e);
    }
  }

  /// Moves from the start of an object to the value of its property `key`, if there is one.
  private static boolean advanceTo(JsonParser parser, String key) {
    if (!parser.isExpectedStartObjectToken()) {
      return false;
    }
    for (String name = parser.nextName(); name != null; name = parser.nextName()) {
      parser.nextToken();
      if (name.equals(key)) {
        return true;
      }
      parser.skipChildren();
    }
    return false;
  }

  /// Returns a file of the model, or null if it does not exist. Reading a pipe or a device could
  /// block forever, so they count as missing.
  private static @Nullable Path findFile(Path directory, String file, long maxBytes) {
    Path path = resolveWithin(directory, file);
    if (path == null || !Files.isRegularFile(path)) {
      return null;
    }
    if (path.toFile().length() > maxBytes) {
      throw DbException.invalid(
          "model file " + file + " is larger than " + (maxBytes >> 10) + " KB");
    }
    return path;
  }

  /// Returns the real path of `name`, or null if it does not exist or escapes `root` through `..`
  /// or a symbolic link.
  static @Nullable Path resolveWithin(Path root, String name) {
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
