package io.elanus.bench.text;

import java.io.IOException;
import java.util.List;
import java.util.TreeMap;
import org.apache.lucene.analysis.TokenStream;
import org.apache.lucene.analysis.tokenattributes.CharTermAttribute;
import org.apache.lucene.document.Document;
import org.apache.lucene.document.TextField;
import org.apache.lucene.index.DirectoryReader;
import org.apache.lucene.index.IndexWriter;
import org.apache.lucene.index.IndexWriterConfig;
import org.apache.lucene.index.Term;
import org.apache.lucene.search.BooleanClause;
import org.apache.lucene.search.BooleanQuery;
import org.apache.lucene.search.BoostQuery;
import org.apache.lucene.search.IndexSearcher;
import org.apache.lucene.search.Query;
import org.apache.lucene.search.TermQuery;
import org.apache.lucene.search.TopScoreDocCollectorManager;
import org.apache.lucene.store.ByteBuffersDirectory;

/// The Lucene baseline: an in-memory, single-segment index of already analyzed documents.
///
/// Not thread-safe.
final class LuceneBaseline {
  private static final String FIELD = "t";

  private final IndexSearcher searcher;
  private final List<Query> queries;

  LuceneBaseline(List<List<String>> documents, List<List<String>> queries) throws IOException {
    ByteBuffersDirectory directory = new ByteBuffersDirectory();
    try (IndexWriter writer = new IndexWriter(directory, new IndexWriterConfig())) {
      for (List<String> terms : documents) {
        Document document = new Document();
        document.add(new TextField(FIELD, new ListTokenStream(terms)));
        writer.addDocument(document);
      }
      writer.forceMerge(1);
    }
    this.searcher = new IndexSearcher(DirectoryReader.open(directory));
    this.searcher.setQueryCache(null);
    this.queries = queries.stream().map(LuceneBaseline::toQuery).toList();
  }

  private static Query toQuery(List<String> terms) {
    TreeMap<String, Integer> counts = new TreeMap<>();
    terms.forEach(term -> counts.merge(term, 1, Integer::sum));
    BooleanQuery.Builder out = new BooleanQuery.Builder();
    counts.forEach((term, count) -> {
      Query termQuery = new TermQuery(new Term(FIELD, term));
      out.add(
          count == 1 ? termQuery : new BoostQuery(termQuery, count), BooleanClause.Occur.SHOULD);
    });
    return out.build();
  }

  /// Searches for the top `k` documents with dynamic pruning and returns the number of hits.
  int search(int query, int k) throws IOException {
    return search(query, k, k);
  }

  /// Scores every matching document, without pruning, and returns the number of top hits.
  int searchExhaustively(int query, int k) throws IOException {
    return search(query, k, Integer.MAX_VALUE);
  }

  private int search(int query, int k, int totalHitsThreshold) throws IOException {
    return searcher.search(
            queries.get(query), new TopScoreDocCollectorManager(k, totalHitsThreshold))
        .scoreDocs
        .length;
  }

  /// A token stream over a list of terms.
  private static final class ListTokenStream extends TokenStream {
    private final CharTermAttribute term = addAttribute(CharTermAttribute.class);
    private final List<String> terms;
    private int next;

    ListTokenStream(List<String> terms) {
      this.terms = terms;
    }

    @Override
    public boolean incrementToken() {
      if (next == terms.size()) {
        return false;
      }
      clearAttributes();
      term.append(terms.get(next++));
      return true;
    }
  }
}
