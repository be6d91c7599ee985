/// Seeded fuzzers for the gRPC, REST and HTTP layers. [FuzzIT] looks for internal errors,
/// [AllocationFuzzIT] for memory that is not reserved, and [ProcessFuzzIT] for anything that stops
/// a server process or its other users.
@NullMarked
package io.elanus.it.fuzz;

import org.jspecify.annotations.NullMarked;
