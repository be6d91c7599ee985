package io.elanus.engine.text.analyzer;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.LoopThread;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.TypeParamKeys;
import io.elanus.base.work.WorkScope;
import java.lang.ref.SoftReference;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The analyzer configuration of a string field: one analyzer, or several of which another field
/// selects one per row (`multi_analyzer_params`).
///
/// Thread-safe.
public final class FieldAnalyzer {
  /// The type parameter that enables text analysis for a field.
  public static final String ENABLE_ANALYZER = "enable_analyzer";

  /// The type parameter with the JSON definition of a single analyzer.
  public static final String PARAMS = "analyzer_params";

  /// The type parameter with the JSON definition of per-row analyzers.
  public static final String MULTI_PARAMS = "multi_analyzer_params";

  private static final String DEFAULT = "default";

  /// The catalog cannot store more, so longer parameters are rejected before they are built.
  private static final int MAX_PARAM_CHARS = 1 << 20;

  /// Instances are shared by parameters, because a filter may use one analyzer in thousands of
  /// clauses.
  private static final Cache<Map<String, String>, FieldAnalyzer> IN_USE =
      Caffeine.newBuilder().weakValues().executor(Runnable::run).build();

  private final @Nullable String byField;
  private final FieldSchema field;
  private final Analyzer defaultAnalyzer;

  /// Soft, because a few bytes of parameters define an analyzer or an alias.
  private volatile SoftReference<Named> named;

  private record Named(Map<String, Analyzer> analyzers, Map<String, String> aliases) {}

  private FieldAnalyzer(FieldSchema field, @Nullable String byField, Named named) {
    this.field = field;
    this.byField = byField;
    this.defaultAnalyzer = Objects.requireNonNull(named.analyzers.get(DEFAULT));
    this.named = new SoftReference<>(named);
  }

  private Named all() {
    Named all = named.get();
    while (all == null) {
      named = build(field).named;
      all = named.get();
    }
    return all;
  }

  /// Returns whether the field has `enable_analyzer` set.
  public static boolean isEnabled(FieldSchema field) {
    return Booleans.isTrue(field.typeParams().get(ENABLE_ANALYZER));
  }

  /// Returns whether the field has `enable_match` set, which text match filters require.
  public static boolean isMatchEnabled(FieldSchema field) {
    return Booleans.isTrue(field.typeParams().get(TypeParamKeys.ENABLE_MATCH));
  }

  /// Returns the configuration defined by the field's type parameters.
  ///
  /// @throws DbException `PARAMETER_INVALID`, `PARAMETER_TOO_LARGE` or `UNIMPLEMENTED` if it cannot
  ///   be built
  public static FieldAnalyzer of(FieldSchema field) {
    LoopThread.forbid("the construction of an analyzer");
    // What is built can be reclaimed, so it is reserved only while it is built.
    try (var _ = WorkScope.temporary()) {
      return field.files().isEmpty()
          ? IN_USE.get(field.typeParams(), _ -> build(field))
          : build(field);
    }
  }

  private static FieldAnalyzer build(FieldSchema field) {
    String multiParams = field.typeParams().get(MULTI_PARAMS);
    String json = multiParams == null ? field.typeParams().getOrDefault(PARAMS, "") : multiParams;
    if (json.length() > MAX_PARAM_CHARS) {
      throw DbException.withMessageSuffix(
          ErrorCode.PARAMETER_TOO_LARGE,
          "analyzer params of %d characters, the limit is %d; use a file resource"
              .formatted(json.length(), MAX_PARAM_CHARS));
    }
    Map<String, String> paths = field.files();
    if (multiParams == null) {
      Analyzer analyzer = Analyzers.of(json, paths).reclaimable(() -> Analyzers.of(json, paths));
      return new FieldAnalyzer(field, null, new Named(Map.of(DEFAULT, analyzer), Map.of()));
    }
    AnalyzerParams params = AnalyzerParams.parse(multiParams);
    String byField =
        params.string("by_field", "multi analyzer params must set by_field to a string");
    AnalyzerParams configured =
        params.object("analyzers", "multi analyzer params must set analyzers");
    AnalyzerBuildContext context = new AnalyzerBuildContext(paths);
    Map<String, Analyzer> analyzers = new TreeMap<>();
    for (String name : configured.values().keySet()) {
      String message = "params of analyzer " + name + " must be a json map";
      analyzers.put(
          name,
          Analyzers.of(configured.object(name, message), context)
              .reclaimable(() ->
                  Analyzers.of(
                      AnalyzerParams.parse(json).object("analyzers", message).object(name, message),
                      new AnalyzerBuildContext(paths))));
    }
    if (!analyzers.containsKey(DEFAULT)) {
      throw DbException.invalid("multi analyzer must have default analyzer");
    }
    Map<String, String> aliases = new TreeMap<>();
    if (params.has("alias")) {
      AnalyzerParams alias = params.object("alias", "multi analyzer alias must be a json map");
      for (String name : alias.values().keySet()) {
        aliases.put(name, alias.string(name, "multi analyzer alias must map strings to strings"));
      }
    }
    return new FieldAnalyzer(field, byField, new Named(analyzers, aliases));
  }

  /// Returns the file resources that the field's analyzers use. Parameters that mention no file are
  /// not parsed, because unused parameters are allowed to be invalid.
  public static List<FileResourceRef> filesOf(FieldSchema field) {
    String params =
        field.typeParams().getOrDefault(PARAMS, "")
            + field.typeParams().getOrDefault(MULTI_PARAMS, "");
    return isEnabled(field) && params.contains("_file") ? of(field).files() : List.of();
  }

  private List<FileResourceRef> files() {
    return all().analyzers.values().stream().flatMap(a -> a.files().stream()).toList();
  }

  /// Loads all file resources eagerly. Blocks.
  ///
  /// @throws DbException `PARAMETER_INVALID` if a resource is unknown or malformed
  public void loadFiles() {
    try (var _ = WorkScope.temporary()) {
      files().forEach(file -> file.loader().run());
    }
  }

  /// Returns the name of the field that selects the analyzer, or null if there is only one
  /// analyzer.
  public @Nullable String byField() {
    return byField;
  }

  /// Returns the analyzer with this name or alias, falling back to the default analyzer.
  public Analyzer named(String name) {
    if (byField == null) {
      return defaultAnalyzer;
    }
    Named all = all();
    return all.analyzers.getOrDefault(all.aliases.getOrDefault(name, name), defaultAnalyzer);
  }

  public Analyzer defaultAnalyzer() {
    return defaultAnalyzer;
  }

  /// Returns one analyzer per input text.
  ///
  /// @param names one name for all inputs or one per input; ignored if the field has a single
  ///   analyzer
  /// @throws DbException `PARAMETER_MISSING` if there are no names, `PARAMETER_INVALID` if their
  ///   number is wrong
  public List<Analyzer> forTexts(int textCount, List<String> names) {
    if (byField == null) {
      return Collections.nCopies(textCount, defaultAnalyzer());
    }
    if (names.isEmpty()) {
      throw DbException.withMessagePrefix(
          ErrorCode.PARAMETER_MISSING, "analyzer names must be set for multi analyzer");
    }
    if (names.size() == 1) {
      return Collections.nCopies(textCount, named(names.getFirst()));
    }
    if (names.size() != textCount) {
      throw DbException.invalid(
          "multi analyzer input text and analyzer name must have same length");
    }
    return names.stream().map(this::named).toList();
  }
}
