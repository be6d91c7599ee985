/// Overload tests that send valid but extreme requests to a server with a small memory budget:
/// [OverloadSoakIT] and [AmplificationIT].
@NullMarked
package io.elanus.it.soak;

import org.jspecify.annotations.NullMarked;
