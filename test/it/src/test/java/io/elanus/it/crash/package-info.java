/// Durability and recovery tests: random kills ([CrashIT]), a crash at every step of a DDL
/// operation ([CrashPointSuite]), corrupt files ([CorruptionIT]) and a full disk ([FullDiskIT]).
/// Acknowledged data must never be lost silently.
@NullMarked
package io.elanus.it.crash;

import org.jspecify.annotations.NullMarked;
