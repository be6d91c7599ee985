/// Fixtures shared by the integration tests: [RestClient], [SdkCalls] and [ServerProcess].
@NullMarked
package io.elanus.it.support;

import org.jspecify.annotations.NullMarked;
