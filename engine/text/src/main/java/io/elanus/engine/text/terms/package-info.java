/// The positional inverted index behind `text_match` and `phrase_match`.
///
/// [TermIndex] runs a [TermQuery], and [TermIndexWriter] builds the stored form. Each block of 4096
/// rows has its own term dictionary and postings. Terms are stored only as 64-bit hashes. Any
/// change to the hash, the encoding or an analyzer's output requires a new [PackedTerms#VERSION].
@NullMarked
package io.elanus.engine.text.terms;

import org.jspecify.annotations.NullMarked;
