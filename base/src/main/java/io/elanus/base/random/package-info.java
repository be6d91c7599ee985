/// Reproducible randomness.
///
/// Each component receives its own stream from [Rng#split], so a single seed determines every
/// random decision of a simulated cluster. Secrets and salts must use `SecureRandom` instead.
@NullMarked
package io.elanus.base.random;

import org.jspecify.annotations.NullMarked;
