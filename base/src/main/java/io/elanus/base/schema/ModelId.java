package io.elanus.base.schema;

import io.elanus.base.error.DbException;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// A local model and, if it is *pinned*, its content. Vectors are comparable only if the same
/// weights computed them, and the files under a name can change.
///
/// @param name a path in the model directory, which may also be a repository of the model hub
/// @param digest the SHA-256 of everything that determines the vectors, or empty for any content
/// @param revision the commit of the repository, or empty if it is unknown
public record ModelId(String name, String digest, String revision) {
  public static final String DIGEST_PARAM = "model_digest";
  public static final String REVISION_PARAM = "model_revision";

  /// The default model for texts that are not English. It is installed with quantized weights.
  public static final String MULTILINGUAL =
      "sentence-transformers/paraphrase-multilingual-MiniLM-L12-v2";

  private static final Pattern DIGEST = Pattern.compile("[0-9a-f]{64}");
  private static final Pattern REVISION = Pattern.compile("\\w[\\w.-]{0,63}");

  /// Throws PARAMETER_INVALID for a malformed digest or revision, which become parts of paths.
  public ModelId {
    if (!digest.isEmpty() && !DIGEST.matcher(digest).matches()) {
      throw DbException.invalid("the digest of a model must be 64 lower-case hexadecimal digits");
    }
    if (!revision.isEmpty() && !isRevision(revision)) {
      throw DbException.invalid("the revision of a model must be a commit of its repository");
    }
  }

  public static boolean isRevision(String text) {
    return REVISION.matcher(text).matches();
  }

  /// Returns the id of whatever is installed as `name`.
  public static ModelId unpinned(String name) {
    return new ModelId(name, /* digest= */ "", /* revision= */ "");
  }

  /// Returns the model in the parameters of a function, or null if that uses no local model.
  public static @Nullable ModelId of(Map<String, String> functionParams) {
    Map<String, String> params = ignoringCase(functionParams);
    return "onnx".equalsIgnoreCase(params.get("provider"))
        ? new ModelId(
            params.getOrDefault("model_name", ""),
            params.getOrDefault(DIGEST_PARAM, ""),
            params.getOrDefault(REVISION_PARAM, ""))
        : null;
  }

  /// Returns the local models of the embedding functions of `schema`.
  public static Stream<ModelId> allOf(CollectionSchema schema) {
    return schema.functions().stream()
        .filter(function -> function.type() == FunctionType.TEXT_EMBEDDING)
        .flatMap(function -> Stream.ofNullable(of(function.params())));
  }

  private static Map<String, String> ignoringCase(Map<String, String> params) {
    Map<String, String> copy = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    copy.putAll(params);
    return copy;
  }

  public boolean isPinned() {
    return !digest.isEmpty();
  }

  /// Returns whether files with the digest `actual` are this model.
  public boolean accepts(String actual) {
    return !isPinned() || digest.equals(actual);
  }

  /// Returns the name under which this model is installed if other weights have its own name.
  public String versionedName() {
    return isPinned() ? name + "." + digest.substring(0, 12) : name;
  }

  /// Returns `function` with this digest and revision.
  public FunctionSchema pin(FunctionSchema function) {
    Map<String, String> params = ignoringCase(function.params());
    params.put(DIGEST_PARAM, digest);
    if (!revision.isEmpty()) {
      params.put(REVISION_PARAM, revision);
    }
    return new FunctionSchema(
        function.id(),
        function.name(),
        function.description(),
        function.type(),
        function.inputs(),
        function.outputs(),
        params,
        function.since());
  }
}
