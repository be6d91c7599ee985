/// Morphological analysis of Japanese and Korean for the `lindera` tokenizer.
///
/// The entry point is [MorphTokenizer], which uses Lucene's Kuromoji and Nori. Their dictionaries
/// are loaded on first use.
@NullMarked
package io.elanus.engine.text.morph;

import org.jspecify.annotations.NullMarked;
