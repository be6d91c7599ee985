/// Chinese word segmentation with the jieba algorithm: the most probable path through a dictionary,
/// then a hidden Markov model for out-of-vocabulary words.
///
/// The entry point is [JiebaTokenizer], whose tokens must match those of jieba-rs. The dictionary
/// and emission probabilities come from the jieba-analysis library and are loaded on first use.
@NullMarked
package io.elanus.engine.text.jieba;

import org.jspecify.annotations.NullMarked;
