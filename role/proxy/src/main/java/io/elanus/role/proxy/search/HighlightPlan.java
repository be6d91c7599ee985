package io.elanus.role.proxy.search;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.work.WorkScope;
import io.elanus.common.ingest.JsonText;
import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.analyzer.FieldAnalyzer;
import io.elanus.engine.text.analyzer.TextValues;
import io.elanus.engine.text.function.Bm25Function;
import io.elanus.engine.text.fuzzy.FuzzyTerm;
import io.elanus.engine.text.fuzzy.Tolerance;
import io.elanus.engine.text.highlight.Highlighter;
import io.elanus.role.proxy.api.HybridSearchRequest;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.SearchResponse;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.read.PrimaryKeyColumns;
import io.elanus.role.proxy.read.ReadStepRunner;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.role.proxy.validation.RequestParams;
import io.elanus.wire.service.CallContext;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;

/// The validated highlighter of a search: the fields to highlight and the terms to mark for each
/// query.
///
/// Immutable.
final class HighlightPlan {
  static final HighlightPlan NONE =
      new HighlightPlan(
          new Highlighter(
              List.of(""),
              List.of(""),
              new Highlighter.FragmentOptions(/* size= */ 0, /* offset= */ 0, /* count= */ 0)),
          List.of());

  /// The heap size of one hit's list of fragments, which reserve their own.
  private static final long LIST_BYTES = 32;

  private final Highlighter highlighter;
  private final List<HighlightedField> fields;

  /// A field with its terms.
  ///
  /// @param analyzerNameField the field that names each row's analyzer, or null unless `field` has
  ///   several analyzers
  /// @param termsByQuery the terms of each BM25 query string; may be empty
  /// @param commonTerms the terms of `highlight_query`, which apply to every query
  private record HighlightedField(
      FieldSchema field,
      FieldAnalyzer analyzer,
      @Nullable FieldSchema analyzerNameField,
      List<Set<FuzzyTerm>> termsByQuery,
      Set<FuzzyTerm> commonTerms) {
    Set<FuzzyTerm> terms(int query) {
      if (termsByQuery.isEmpty()) {
        return commonTerms;
      }
      Set<FuzzyTerm> terms = new HashSet<>(commonTerms);
      terms.addAll(termsByQuery.get(query));
      return terms;
    }

    /// Adds the terms of another search of the field. Planning rejects a different number of
    /// queries.
    HighlightedField addTerms(HighlightedField other) {
      for (int query = 0;
          query < Math.min(termsByQuery.size(), other.termsByQuery.size());
          query++) {
        termsByQuery.get(query).addAll(other.termsByQuery.get(query));
      }
      return this;
    }
  }

  private HighlightPlan(Highlighter highlighter, List<HighlightedField> fields) {
    this.highlighter = highlighter;
    this.fields = fields;
  }

  /// Returns the plan, or [#NONE] if the request has no highlighter. Throws if its parameters are
  /// invalid.
  static HighlightPlan parse(CachedCollection collection, SearchRequest request) {
    Map<String, String> params = request.highlighter();
    return params == null ? NONE : parse(collection, params, List.of(request));
  }

  /// Returns the plan for the highlighter of the sub-searches, which is where pymilvus puts it. It
  /// marks the terms of their BM25 queries in every hit, whichever search has found it.
  static HighlightPlan parse(CachedCollection collection, HybridSearchRequest request) {
    List<SearchRequest> searches =
        request.searches().stream().filter(search -> search.highlighter() != null).toList();
    Map<String, String> params = Objects.requireNonNull(searches.getFirst().highlighter());
    if (searches.stream().anyMatch(search -> !params.equals(search.highlighter()))) {
      throw DbException.invalid(
          "the sub-searches of a hybrid search must have the same highlighter");
    }
    List<SearchRequest> fullText =
        searches.stream().filter(search -> isFullText(collection, search)).toList();
    // Without a BM25 search, the others are rejected if their text is to be marked.
    return parse(collection, params, fullText.isEmpty() ? searches : fullText);
  }

  private static boolean isFullText(CachedCollection collection, SearchRequest search) {
    return collection.functions().of(SearchPlanner.annsField(collection, search.params()))
        instanceof Bm25Function;
  }

  private static HighlightPlan parse(
      CachedCollection collection, Map<String, String> params, List<SearchRequest> searches) {
    Highlighter highlighter =
        new Highlighter(
            tags(params, "pre_tags", "<em>"),
            tags(params, "post_tags", "</em>"),
            new Highlighter.FragmentOptions(
                number(params, "fragment_size", /* defaultValue= */ 100, /* min= */ 1),
                number(params, "fragment_offset", /* defaultValue= */ 0, /* min= */ 0),
                number(params, "num_of_fragments", /* defaultValue= */ 5, /* min= */ 0)));
    Map<String, HighlightedField> fields = new LinkedHashMap<>();
    if (RequestParams.getBoolean(params, "highlight_search_text")) {
      for (SearchRequest search : searches) {
        HighlightedField highlighted = forSearchText(collection, search);
        fields.merge(highlighted.field.name(), highlighted, HighlightedField::addTerms);
      }
    }
    for (JsonNode query : array(params, "highlight_query")) {
      String name = text(query, "field");
      HighlightedField highlighted = fields.get(name);
      if (highlighted == null) {
        highlighted = resolveField(collection, name, List.of());
        fields.put(name, highlighted);
      }
      if (!text(query, "type").equals("TextMatch")) {
        throw DbException.invalid(
            "unmarshal highlight queries failed: invalid highlight query type: "
                + text(query, "type"));
      }
      Tolerance tolerance =
          ToleranceParams.ofHighlightQuery(
              Objects.requireNonNull(JsonText.members(query.toString())));
      highlighted.commonTerms.addAll(
          terms(highlighted.analyzer.defaultAnalyzer(), text(query, "text"), tolerance));
    }
    return new HighlightPlan(highlighter, List.copyOf(fields.values()));
  }

  private static HighlightedField forSearchText(
      CachedCollection collection, SearchRequest request) {
    String metric = RequestParams.getString(request.params(), IndexParamKeys.METRIC_TYPE);
    if (metric.isEmpty() ? !isFullText(collection, request) : !metric.equals("BM25")) {
      // Milvus's message omits the actual metric too.
      throw DbException.invalid(
          "Search highlight only support with metric type \"BM25\" but was: ");
    }
    FieldSchema searched = SearchPlanner.annsField(collection, request.params());
    if (!(collection.functions().of(searched) instanceof Bm25Function function)) {
      throw DbException.withMessageSuffix(
          ErrorCode.SERVICE_INTERNAL,
          "Search with highlight failed, input field of BM25 annsField not found");
    }
    Analyzer analyzer =
        function.queryAnalyzer(RequestParams.getString(request.params(), SearchPlan.ANALYZER_NAME));
    Map<String, String> inner =
        JsonText.members(RequestParams.getString(request.params(), "params"));
    Tolerance tolerance =
        ToleranceParams.resolve(collection, request.params(), inner == null ? Map.of() : inner);
    List<Set<FuzzyTerm>> termsByQuery = new ArrayList<>();
    for (String text : QueryVectors.decodeStrings(request.queries(), function.type())) {
      termsByQuery.add(terms(analyzer, text, tolerance));
    }
    return resolveField(collection, function.input().name(), termsByQuery);
  }

  private static HighlightedField resolveField(
      CachedCollection collection, String name, List<Set<FuzzyTerm>> termsByQuery) {
    FieldSchema field = collection.schema().field(name);
    if (field == null) {
      throw DbException.invalid("highlight field not found in schema: " + name);
    }
    if (!FieldAnalyzer.isEnabled(field)) {
      throw DbException.invalid("get highlight failed, the highlight field not found, " + name);
    }
    FieldAnalyzer analyzer = FieldAnalyzer.of(field);
    analyzer.loadFiles(); // Load now: highlighting may run on an event loop.
    String byField = analyzer.byField();
    return new HighlightedField(
        field,
        analyzer,
        byField == null ? null : collection.schema().field(byField),
        termsByQuery,
        new HashSet<>());
  }

  private static Set<FuzzyTerm> terms(Analyzer analyzer, String text, Tolerance tolerance) {
    return new HashSet<>(tolerance.analyze(analyzer, text));
  }

  private static JsonNode array(Map<String, String> params, String key) {
    try {
      JsonNode node = JsonText.mapper().readTree(params.getOrDefault(key, "[]"));
      if (node.isArray()) {
        return node;
      }
    } catch (JacksonException e) {
      throw notAnArray(key).causedBy(e);
    }
    throw notAnArray(key);
  }

  private static DbException notAnArray(String key) {
    return DbException.invalid("unmarshal " + key + " as json array failed");
  }

  private static List<String> tags(Map<String, String> params, String key, String defaultValue) {
    if (!params.containsKey(key)) {
      return List.of(defaultValue);
    }
    List<String> tags = new ArrayList<>();
    for (JsonNode tag : array(params, key)) {
      if (!tag.isString()) {
        throw notAnArray(key);
      }
      tags.add(tag.stringValue());
    }
    if (tags.isEmpty()) {
      throw DbException.invalid(key + " cannot be empty list");
    }
    return tags;
  }

  /// Returns an integer parameter, capped at 2^30 to leave room for offset arithmetic.
  private static int number(Map<String, String> params, String key, int defaultValue, int min) {
    String text = params.get(key);
    if (text == null) {
      return defaultValue;
    }
    Long number = RequestParams.tryParseLong(text);
    if (number == null || number < min) {
      throw DbException.invalid("invalid " + key + ": " + text);
    }
    return (int) Math.min(number, 1 << 30);
  }

  private static String text(JsonNode query, String key) {
    JsonNode value = query.get(key);
    if (value == null) {
      throw DbException.invalid(
          "unmarshal highlight queries failed: must set `" + key + "` in query");
    }
    if (!value.isString()) {
      throw DbException.invalid("unmarshal highlight queries failed: `" + key + "` must be string");
    }
    return value.stringValue();
  }

  /// Adds the fields that highlighting needs to `outputs`.
  void addFields(List<FieldId> outputs) {
    for (HighlightedField highlighted : fields) {
      add(outputs, highlighted.field);
      if (highlighted.analyzerNameField != null) {
        add(outputs, highlighted.analyzerNameField);
      }
    }
  }

  private static void add(List<FieldId> outputs, FieldSchema field) {
    if (!field.isPrimaryKey() && !outputs.contains(field.id())) {
      outputs.add(field.id());
    }
  }

  /// Returns the fragments of every hit for each highlighted field.
  CompletableFuture<List<SearchResponse.Highlight>> highlight(
      ReadStepRunner steps, CallContext context, CachedCollection collection, RankedRows hits) {
    return fields.isEmpty()
        ? CompletableFuture.completedFuture(List.of())
        : steps.analyze(context, collection, () -> highlight(hits));
  }

  private List<SearchResponse.Highlight> highlight(RankedRows hits) {
    List<SearchResponse.Highlight> out = new ArrayList<>();
    for (HighlightedField highlighted : fields) {
      Column values = column(hits, highlighted.field);
      Column names =
          highlighted.analyzerNameField == null
              ? null
              : column(hits, highlighted.analyzerNameField);
      WorkScope.reserve(LIST_BYTES * hits.keys().size());
      List<List<String>> fragments = new ArrayList<>();
      for (int query = 0; query < hits.counts().length; query++) {
        Predicate<String> terms = FuzzyTerm.anyOf(highlighted.terms(query));
        for (int hit = 0; hit < hits.counts()[query]; hit++) {
          WorkScope.checkCancelled();
          int row = fragments.size();
          String name = names == null || names.isNull(row) ? "" : names.stringAt(row);
          fragments.add(
              highlighter.fragments(
                  TextValues.read(values, row), highlighted.analyzer.named(name), terms));
        }
      }
      out.add(new SearchResponse.Highlight(highlighted.field.name(), fragments));
    }
    return out;
  }

  private static Column column(RankedRows hits, FieldSchema field) {
    return field.isPrimaryKey() ? PrimaryKeyColumns.of(field, hits.keys()) : hits.column(field);
  }
}
