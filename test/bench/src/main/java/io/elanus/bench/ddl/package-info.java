/// DDL latency and throughput against a running server. The entry point is [DdlBench].
@NullMarked
package io.elanus.bench.ddl;

import org.jspecify.annotations.NullMarked;
