/// A seeded fuzzer for the gRPC, REST and HTTP layers of an embedded server. [FuzzIT] is the entry
/// point and states the checked properties.
@NullMarked
package io.elanus.it.fuzz;

import org.jspecify.annotations.NullMarked;
