/// Chinese words by the method of jieba: the likeliest path through a dictionary, then a hidden
/// Markov model for what the dictionary doesn't know. Start at [JiebaTokenizer]. The dictionary and
/// the model's emissions are those of the library jieba-analysis, read at the first use.
@NullMarked
package io.elanus.engine.text.jieba;

import org.jspecify.annotations.NullMarked;
