/// Full-text search compared with Lucene. The entry point is [FullTextBench].
@NullMarked
package io.elanus.bench.text;

import org.jspecify.annotations.NullMarked;
