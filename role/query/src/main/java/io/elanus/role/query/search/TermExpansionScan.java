package io.elanus.role.query.search;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.sparse.TermStatistics;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.Selection;
import io.elanus.engine.text.analyzer.TermId;
import io.elanus.engine.text.fuzzy.FuzzyTerm;
import io.elanus.engine.text.fuzzy.TermDictionary;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.TermExpansion;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/// Finds the terms that fuzzy words and prefixes match in local segments. Each segment is one unit
/// of work. Only the visible rows that pass the filter count, so the result reveals no word of
/// another row.
///
/// Units may run concurrently. The result may be read only after all units have completed.
public final class TermExpansionScan implements SegmentWork {
  /// Below this number of rows, extra threads cost more than they save.
  private static final long MIN_PARALLEL_ROWS = 20_000;

  /// The heap that a term of the dictionary takes while it is sorted, counted and limited.
  private static final int CANDIDATE_BYTES = 96;

  /// A candidate is a `long` with the unsigned index of a term, and below it the match.
  private static final int MATCH_BITS = 2;

  private final ReadRequest.ExpandTerms request;
  private final List<FieldSchema> inputs;
  private final @Nullable SegmentFilter filter;
  private final List<SegmentTarget> targets;
  private final List<List<TermExpansion>> results;

  /// Creates a scan. A null filter matches all rows.
  public TermExpansionScan(
      ReadRequest.ExpandTerms request,
      CollectionSchema schema,
      @Nullable SegmentFilter filter,
      List<SegmentTarget> targets) {
    OutputMaterializer.fields(schema, List.of(request.field())); // It may have been dropped.
    this.request = request;
    this.inputs = OutputMaterializer.fields(schema, request.inputs());
    this.filter = filter;
    this.targets = targets;
    this.results = new ArrayList<>(Collections.nCopies(targets.size(), List.of()));
  }

  @Override
  public int unitCount() {
    return targets.size();
  }

  /// Only the analysis of rows for their dictionaries is worth more threads.
  @Override
  public int maxExtraThreads() {
    long rows =
        targets.stream()
            .mapToLong(target -> target.segment().termDictionaries().missingRows(inputs))
            .sum();
    return rows < MIN_PARALLEL_ROWS ? 0 : targets.size() - 1;
  }

  @Override
  public void runUnit(int unit) {
    Segment segment = targets.get(unit).segment();
    Selection selection = segment.select(targets.get(unit).readPoint(), filter);
    if (selection.isEmpty()) {
      return;
    }
    TermDictionary dictionary = segment.termDictionaries().of(inputs);
    List<TermExpansion> words = new ArrayList<>();
    for (ReadRequest.Word word : request.words()) {
      try (var _ = WorkScope.temporary()) {
        words.add(count(candidates(dictionary, word), segment, selection).limit());
      }
      WorkScope.reserve((long) TermExpansion.TERM_BYTES * words.getLast().size());
    }
    results.set(unit, words);
  }

  private static long[] candidates(TermDictionary dictionary, ReadRequest.Word word) {
    LongStream.Builder found = LongStream.builder();
    dictionary.expand(
        new FuzzyTerm(word.term(), word.maxEdits(), word.prefix()),
        (term, match) -> {
          WorkScope.reserve(CANDIDATE_BYTES);
          found.add(TermId.of(term) << MATCH_BITS | match.code());
        });
    long[] candidates = found.build().toArray();
    Arrays.sort(candidates);
    return candidates;
  }

  /// Returns the candidates that a selected row has.
  private TermExpansion count(long[] candidates, Segment segment, Selection selection) {
    int[] terms = new int[candidates.length];
    byte[] matches = new byte[candidates.length];
    int distinct = 0;
    for (long candidate : candidates) {
      int term = (int) (candidate >>> MATCH_BITS);
      if (distinct == 0 || terms[distinct - 1] != term) {
        terms[distinct] = term;
        matches[distinct++] = (byte) (candidate & ((1 << MATCH_BITS) - 1));
      }
    }
    var statistics = new TermStatistics(Arrays.copyOf(terms, distinct), /* needsTotals= */ false);
    segment.collectTermStatistics(request.field(), selection, statistics);
    long[] docFreqs = statistics.docFreqs();
    int kept = 0;
    for (int i = 0; i < distinct; i++) {
      terms[kept] = terms[i];
      matches[kept] = matches[i];
      docFreqs[kept] = docFreqs[i];
      kept += docFreqs[i] > 0 ? 1 : 0;
    }
    return new TermExpansion(terms, matches, docFreqs).first(kept);
  }

  /// Returns the terms of each word in all segments and in the `remote` results.
  public List<TermExpansion> merge(List<List<TermExpansion>> remote) {
    List<List<TermExpansion>> parts = new ArrayList<>(remote);
    results.stream().filter(words -> !words.isEmpty()).forEach(parts::add);
    return TermExpansion.merge(request.words().size(), parts);
  }
}
